import { Failure } from "./failure.ts";

/** Parses an address with the defaults of `Cluster.join()`. Errors omit the input, which may contain a password. */
export function urlOf(text: string, hasTls: boolean = false): URL {
  const [, scheme, host = "", path = "/cluster"] = /^(\w+:\/\/)?([^/]*)(\/.*)?$/s.exec(text)!;
  const port = scheme === undefined && !/:\d+$/.test(host) ? ":7946" : "";
  const whole = `${scheme ?? (hasTls ? "https://" : "http://")}${
    host.replace(/^:/, "127.0.0.1:")
  }${port}${path}`;
  if (/\D/.test(host) && /^https?:/i.test(whole) && URL.canParse(whole)) return new URL(whole);
  throw new Failure("usage", "an address must be host:port, or a URL with http or https");
}
