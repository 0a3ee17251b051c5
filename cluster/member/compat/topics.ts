/** How protocol 1 carries a call of a named method, on the control plane's stream. */
export interface TopicRequest {
  readonly topic: string;
  readonly question: unknown;
}

export function isTopicRequest(request: unknown): request is TopicRequest {
  return typeof (request as TopicRequest | undefined)?.topic === "string";
}
