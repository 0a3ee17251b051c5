/**
 * Tries a name in the search domains, as `res_search` of glibc does.
 *
 * @module
 */

/**
 * The codes of a server's responses without records, which do not end a search. If no name has
 * records, the earliest in this list is reported, so that an outage is not taken for an empty name.
 */
const NEGATIVE_CODES = ["ESERVFAIL", "EREFUSED", "ENOTIMP", "ENODATA", "ENOTFOUND"];

/**
 * Queries names in order until one has records. A server that does not respond ends the search.
 *
 * @param queryOtherFamily For addresses. A name that has only the other family ends the search, as
 * in `getaddrinfo`. The two families could otherwise come from a local and a public name.
 */
export async function firstWithRecords<T>(
  names: readonly string[],
  query: (name: string) => Promise<readonly T[]>,
  queryOtherFamily?: (name: string) => Promise<readonly T[]>,
): Promise<readonly T[]> {
  const errors: unknown[] = [];
  for (const name of names) {
    try {
      return await query(name);
    } catch (error) {
      if (rankOf(error) < 0) throw error;
      errors.push(error);
      if (Object(error).code === "ENOTFOUND" || name === names.at(-1)) continue;
      const endsSearch = await queryOtherFamily?.(name).then(() => true, (it) => rankOf(it) < 0);
      if (endsSearch) throw error;
    }
  }
  throw errors.reduce((a, b) => rankOf(b) < rankOf(a) ? b : a);
}

function rankOf(error: unknown): number {
  return NEGATIVE_CODES.indexOf(Object(error).code);
}
