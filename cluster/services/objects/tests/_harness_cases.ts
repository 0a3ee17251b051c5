// @ts-nocheck: test code
/**
 * HTTP and WebSocket cases that have the same result on every server, whichever runtime owns the object.
 *
 * @module
 */
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { buffer } from "node:stream/consumers";
import { brotliDecompressSync, gunzipSync, inflateSync } from "node:zlib";
import { HANDSHAKE } from "../../../../sim/objects/client.ts";
import { rawRequest, readUntil, TestSocket } from "./_harness_servers.ts";

interface Case {
  readonly name: string;
  readonly run: (url: string) => Promise<unknown>;
  readonly expected: unknown;
  /** A kind of server that cannot do it; docs/reference/objects.md says why. */
  readonly except?: string;
}

const DECODERS: Record<string, (bytes: Uint8Array) => Uint8Array> = {
  gzip: gunzipSync,
  "x-gzip": gunzipSync,
  deflate: inflateSync,
  br: brotliDecompressSync,
};

/** The status, the decoded body and the named headers. */
async function http(method: string, url: string, ...names: string[]): Promise<unknown[]> {
  const sent = request(url, { method, agent: false }).end();
  const [response] = await once(sent, "response") as [IncomingMessage];
  const { statusCode, headers } = response;
  const bytes = await buffer(response);
  const body = DECODERS[headers["content-encoding"] ?? ""]?.(bytes) ?? bytes;
  const values = names.map((name) => headers[name]?.toString().toLowerCase().replace("; ", ";"));
  return [statusCode, String(body), ...values];
}

/** The status of a handshake, and every value of one header. */
async function handshake(url: string, name: string, headers = {}): Promise<unknown[]> {
  const head = await readUntil(rawRequest(url, { ...HANDSHAKE, ...headers }), "\r\n\r\n");
  const values = [...head.matchAll(new RegExp(`^${name}: (.*)`, "gim"))].map((match) => match[1]);
  return [Number(head.slice(9, 12)), ...values];
}

const PROTOCOL = "sec-websocket-protocol";
const TEXT = "text/plain;charset=utf-8";

/** The table. */
export const CASES: readonly Case[] = [
  ...Object.entries({ "a,b": [101, "a"], "a ,b, c": [101, "a"], "a b": [400], "a,a": [400] })
    .map(([offer, expected]): Case => ({
      name: `the subprotocols "${offer}" give ${expected.join(" ")}`,
      run: (url) => handshake(url, PROTOCOL, { [PROTOCOL]: offer }),
      expected,
    })),
  {
    name: "middleware sets cookies on a handshake",
    run: (url) => handshake(`${url}&after=cookies`, "set-cookie"),
    expected: [101, "a=1", "b=2"],
    except: "Bun.serve",
  },
  {
    name: "middleware chooses the subprotocol",
    run: (url) => handshake(`${url}&after=protocol`, PROTOCOL, { [PROTOCOL]: "a, b" }),
    expected: [101, "b"],
    except: "Bun.serve",
  },
  {
    name: "a small message may follow one of 1.1 MB",
    async run(url) {
      const client = new TestSocket(`${url}&does=measure`);
      await client.take(1);
      for (const length of [1_100_000, 1]) client.socket.send(new Uint8Array(length));
      return await client.take(2).finally(() => client.socket.close());
    },
    expected: ["1100000", "1"],
  },
  ...Object.keys(DECODERS).map((coding): Case => ({
    name: `a result of fetch() in ${coding} is readable`,
    run: (url) => http("GET", `${url}&does=relay&coding=${coding}`),
    expected: [200, "hello"],
  })),
  {
    name: "a body that the object compressed stays compressed",
    run: (url) => http("GET", `${url}&does=compress&coding=gzip`, "content-encoding"),
    expected: [200, "hello", "gzip"],
  },
  ...["text", "bytes"].flatMap((does) =>
    ["GET", "HEAD"].map((method): Case => ({
      name: `${method} of ${does} has the default type${
        method === "HEAD" ? " and the length" : ""
      }`,
      run: (url) =>
        http(
          method,
          `${url}&does=${does}`,
          "content-type",
          ...method === "HEAD" ? ["content-length"] : [],
        ),
      expected: method === "HEAD" ? [200, "", TEXT, "5"] : [200, "hello", TEXT],
    }))
  ),
  {
    name: "HEAD of an endless stream has no length",
    run: (url) => http("HEAD", `${url}&does=events`, "content-length"),
    expected: [200, "", undefined],
    except: "Deno.serve",
  },
  {
    name: "an object's connection headers are dropped",
    run: (url) => http("GET", `${url}&does=hop`, "x-hop", "proxy-connection"),
    expected: [200, "hello", undefined, undefined],
  },
  {
    name: "a control character in a header is an error of that request",
    run: (url) => http("GET", `${url}&does=control`),
    expected: [
      500,
      "Cannot respond as the header 'x-name' has a control character: encode its value",
    ],
  },
];
