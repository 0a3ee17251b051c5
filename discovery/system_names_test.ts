// @ts-nocheck: test code
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import process from "node:process";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { assert, assertEquals } from "@std/assert";
import { needs } from "../tests/_needs.ts";
import { Program, thisRuntime } from "../tests/support/program.ts";
import { seeded } from "../kit/pure/_harness_seeded.ts";
import { parseIp } from "../kit/pure/ip.ts";
import { decodeResponse, encodeQuery } from "./_dns_message.ts";
import { parseResolvConf, searchList } from "./_resolv_conf.ts";
import { firstWithRecords } from "./_search.ts";
import { resolveAll } from "./resolve_all.ts";

describe("searchList()", () => {
  const [DEEP, LONG] = [15, 125].map((dots) => `${"x.".repeat(dots)}x`);
  const resolvConf =
    "# search no\ndomain old\nsearch a.local b.local. . # c\noptions ndots:2 rotate";
  const cases = [
    ["x.y", { resolvConf }, "x.y.a.local x.y.b.local x.y"],
    ["x.y.z", { resolvConf }, "x.y.z x.y.z.a.local x.y.z.b.local"],
    ["x.", { resolvConf }, "x."],
    ["x.y", { resolvConf, resOptions: "ndots:1", localDomain: "d" }, "x.y x.y.d"],
    ["x", { resolvConf: "search a\r\n" }, "x.a x"],
    ["x.y", { resolvConf: "search a" }, "x.y x.y.a"],
    ["x", { resolvConf: "" }, "x"],
    ["x", { resolvConf: "search a\noptions ndots:0" }, "x x.a"],
    [DEEP, { resolvConf: "search a\noptions ndots:99" }, `${DEEP} ${DEEP}.a`],
    [LONG, { resolvConf: "search ab a" }, `${LONG} ${LONG}.a`],
  ];
  it("orders names as resolv.conf says", () => {
    for (const [name, { resolvConf, localDomain, resOptions }, list] of cases) {
      const conf = parseResolvConf(resolvConf, localDomain, resOptions);
      assertEquals(searchList(name, conf).join(" "), list);
    }
  });
});

describe("firstWithRecords()", () => {
  /** Each name is the outcome of its query, and after a slash that of the other family's. */
  const outcomeOf = (names) => {
    const queryOf = (family) => (name) => {
      const code = name.split("/").at(family);
      return code.startsWith("E") ? Promise.reject({ code }) : Promise.resolve([code]);
    };
    return firstWithRecords(names.split(" "), queryOf(0), queryOf(-1))
      .then(String, ({ code }) => code);
  };
  const cases = {
    "passes every response without records": [
      ["ENOTFOUND ENODATA ESERVFAIL EREFUSED ENOTIMP a b", "a"],
      ["ENODATA/ESERVFAIL a", "a"],
      ["ENOTFOUND/ETIMEOUT a", "a"],
    ],
    "ends at a server that does not respond": [
      ["ETIMEOUT a", "ETIMEOUT"],
      ["ESERVFAIL/ETIMEOUT a", "ESERVFAIL"],
    ],
    "ends at a name that has the other family": [
      ["ENODATA/b a", "ENODATA"],
      ["ESERVFAIL/b a", "ESERVFAIL"],
    ],
    "reports an outage before an empty name, and that before a missing one": [
      ["ENODATA ESERVFAIL ENOTFOUND", "ESERVFAIL"],
      ["ESERVFAIL ENODATA/b", "ESERVFAIL"],
      ["ENOTFOUND ENODATA ENOTFOUND/b", "ENODATA"],
    ],
  };
  for (const [behaviour, list] of Object.entries(cases)) {
    it(behaviour, async () => {
      for (const [names, outcome] of list) assertEquals(await outcomeOf(names), outcome, names);
    });
  }
});

it("parseResolvConf() lists the name servers that are addresses", () => {
  const text = "nameserver 192.0.2.53 # a\nnameserver dns.test\nnameserver\t::1\n";
  assertEquals(parseResolvConf(text).servers, ["192.0.2.53", "::1"]);
});

describe("decodeResponse()", () => {
  const query = encodeQuery(0x1234, "a.test.", 4);
  const record = (
    owner,
    type,
    data,
  ) => [...owner, 0, type, 0, 1, 0, 0, 0, 5, 0, data.length, ...data];
  const response = Uint8Array.from([
    ...[0x12, 0x34, 0x81, 0x80, 0, 1, 0, 3, 0, 0, 0, 0],
    ...[1, 97, 4, 116, 101, 115, 116, 0, 0, 1, 0, 1],
    ...record([0xc0, 12], 5, [1, 98, 0xc0, 14]), // a CNAME as long as an address
    ...record([1, 98, 0xc0, 14], 1, [192, 0, 2, 1]),
    ...record([1, 98, 4, 116, 101, 115, 116, 0], 1, [192, 0, 2, 2]),
  ]);

  it("follows an alias, and keeps the complete records of a truncated response", () => {
    assertEquals(decodeResponse(response, query), {
      rcode: 0,
      addresses: ["192.0.2.1", "192.0.2.2"],
      isTruncated: false,
    });
    assert(decodeResponse(response.with(2, 0x83), query).isTruncated);
    assertEquals(decodeResponse(response.subarray(0, -1), query).addresses, ["192.0.2.1"]);
  });

  it("takes no address from the records after the answers", () => {
    const withGlue = response.with(2, 0x80).with(7, 2).with(11, 1);
    assertEquals(decodeResponse(withGlue, query).addresses, ["192.0.2.1"]);
  });

  it("ignores a query, and a response with another id, name or type", () => {
    assertEquals(decodeResponse(query, query), undefined);
    assertEquals(decodeResponse(response.with(12, 2), query), undefined);
    for (const other of [[0x1235, "a.test", 4], [0x1234, "b.test", 4], [0x1234, "a.test", 6]]) {
      assertEquals(decodeResponse(response, encodeQuery(...other)), undefined);
    }
  });

  it("returns only addresses, whatever the bytes", () => {
    for (let seed = 1; seed <= 2_000; seed++) {
      const random = seeded(seed);
      const bytes = response.map((byte) => random() < 0.04 ? 256 * random() : byte)
        .subarray(0, response.length * (0.5 + random()));
      const addresses = decodeResponse(bytes, query)?.addresses ?? [];
      assert(addresses.every((address) => parseIp(address) !== undefined), `seed ${seed}`);
    }
  });
});

describe("a resolver that prefers lookup", { timeout: 10_000 }, () => {
  const never = () => new Promise(() => {});
  const to = (...addresses) => () => Promise.resolve(addresses);
  const resolve = (lookup, resolve4) =>
    resolveAll(["a.test:1"], { family: 4, resolver: { prefersLookup: true, lookup, resolve4 } });

  it("falls back to DNS when the lookup hangs or fails", async () => {
    for (const lookup of [never, () => Promise.reject(new Error("EAI_AGAIN"))]) {
      assertEquals(await resolve(lookup, to("192.0.2.1")), ["192.0.2.1:1"]);
    }
  });

  it("keeps an entry for this machine when DNS hangs or has none", async () => {
    for (const dns of [never, to()]) {
      assertEquals(await resolve(to("127.0.1.1"), dns), ["127.0.1.1:1"]);
    }
  });
});

const flags = () => [...process.getuid?.() === 0 ? [] : ["--map-root-user"], "--net", "--mount"];
const skip = needs("linux", "net", "run", "read", "write", "env", "sys").skip ||
  (spawnSync("unshare", [...flags(), "ip", "link", "set", "lo", "up"]).status !== 0 &&
    "needs unshare and ip");

/** Runs a program of `testdata/` in a network of its own, and returns the JSON that it prints. */
async function inPod(program, domains, hosts) {
  const folder = mkdtempSync(`${tmpdir()}/names-`);
  using _ = { [Symbol.dispose]: () => rmSync(folder, { recursive: true }) };
  writeFileSync(
    `${folder}/resolv.conf`,
    `nameserver 127.0.0.1\nsearch ${domains}\noptions ndots:5\n`,
  );
  writeFileSync(
    `${folder}/hosts`,
    `127.0.0.1 localhost\n${hosts}\n`,
  );
  const setup = `ip link set lo up && ip address add 192.0.2.1/32 dev lo &&
    mount --bind "$0/resolv.conf" /etc/resolv.conf && mount --bind "$0/hosts" /etc/hosts && exec "$@"`;
  const main = fileURLToPath(new URL(`./testdata/${program}`, import.meta.url));
  await using pod = new Program([
    "unshare",
    ...flags(),
    "sh",
    "-c",
    setup,
    folder,
    ...thisRuntime(),
    main,
  ]);
  assertEquals((await pod.endWithin(50_000)).code, 0, pod.err);
  return JSON.parse(pod.out);
}

it("names in a pod mean what they mean to other programs", { skip, timeout: 60_000 }, async () => {
  const hosts = "192.0.2.7 pinned.dev\n192.0.2.1 own own.dev container";
  assertEquals(await inPod("pod_main.ts", "ns.pods.test pods.test", hosts), {
    short: "192.0.2.11:1",
    absolute: "192.0.2.99:1 [2001:db8::99]:1",
    pinned: "192.0.2.7:1",
    own: "192.0.2.1:1 192.0.2.2:1",
    ownAndPublic: "192.0.2.1:1 192.0.2.3:1",
    container: "192.0.2.1:1 192.0.2.4:1 [2001:db8::4]:1",
    srv: "192.0.2.11:7",
    servers: "192.0.2.99:1 [2001:db8::99]:1",
    dnsOnly: "192.0.2.98:1",
  });
});

it("a search passes domains without records, and leaves SRV targets alone", {
  skip,
  timeout: 60_000,
}, async () => {
  const domains = "empty.test failing.test refusing.test pods.test";
  const hosts = "192.0.2.7 Pinned.test # gone.test\n192.0.2.1 own";
  assertEquals(await inPod("search_main.ts", domains, hosts), {
    srvInDomain: "192.0.2.11:7",
    srvAsGiven: "192.0.2.11:7",
    srvWithManyDots: "192.0.2.11:7",
    targets: "127.0.0.1:4 192.0.2.11:1 192.0.2.7:3",
    targetsByDns: "192.0.2.11",
    searchedTargets: [],
    own: "192.0.2.1:1 192.0.2.2:1",
    seed: "192.0.2.1:1 192.0.2.2:1",
    otherFamily: "none",
  });
});

it("a truncated response is repeated over TCP", { skip, timeout: 60_000 }, async () => {
  assertEquals(await inPod("truncation_main.ts", "pods.test", "192.0.2.1 own"), {
    addresses: 40,
    services: 40,
    afterSome: 40,
    ..."Deno" in globalThis && { cut: 5, unresponsive: 5, cutAndEmpty: "ETIMEOUT" },
  });
});
