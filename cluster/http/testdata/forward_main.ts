// Forwards one request to the address in its argument, and prints the response's body.
import process from "node:process";
import type { Member } from "../../coordination/view.ts";
import { forwarded } from "../forward.ts";

const leader = { name: "leader", addr: process.argv[2], services: {} } as Member;
const { response } = await forwarded(new Request("http://shop.test/"), {
  view: { version: 1, members: [leader] },
  leader: () => leader,
  subscribe: () => () => {},
  tls: undefined,
  timeoutMs: 0,
});
console.log(await response.text());
