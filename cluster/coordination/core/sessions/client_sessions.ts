/** A client takes tasks and locks under a random number from here on, which no member's session reaches. */
export const MIN_CLIENT_SESSION: number = 2 ** 52;
