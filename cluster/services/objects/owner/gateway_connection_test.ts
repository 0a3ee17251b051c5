// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { GatewayConnection } from "./gateway_connection.ts";

/** Returns whether each link is open after their hellos have arrived in this order. */
function openAfter(...numbers) {
  const owner = { gateways: new Set() };
  return numbers.map((number) => {
    const link = { isOpen: true, end: () => link.isOpen = false };
    owner.gateways.add(new GatewayConnection(owner, link));
    link.receiver.receive({ type: "hello", member: "a", process: 1, link: number });
    return link;
  }).map(({ isOpen }) => isOpen);
}

describe("an owner", () => {
  it("keeps a gateway's newest link, even if an older hello arrives later", () => {
    assertEquals(openAfter("2", "10", "9"), [false, true, false]);
  });

  it("keeps the last link of a gateway that numbers none", () => {
    assertEquals(openAfter("", ""), [false, true]);
  });
});
