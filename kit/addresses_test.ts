// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals, assertThrows } from "@std/assert";
import * as fc from "fast-check";
import { addressEntries, addressTexts, readAddress } from "./addresses.ts";
import { hostPort } from "./pure/ip.ts";

const options = { action: "read it", subject: "it", hasDefaultPort: true };
const one = (text: unknown): string => {
  const { host, port } = readAddress(text, options);
  return port === undefined ? host : hostPort(host, port);
};
const read = (text: string) => addressTexts([text]).map(one);

describe("addressEntries()", () => {
  const forms: readonly (readonly [form: string, text: string])[] = [
    ["lines", "a:1\nb:2\n"],
    ["Windows line endings, with a byte-order mark", "\ufeffa:1\r\nb:2\r\n"],
    ["classic Mac line endings", "a:1\rb:2"],
    ["commas", "a:1,b:2,"],
    ["a comma after each line", "a:1,\nb:2,\n"],
    ["semicolons", "a:1; b:2"],
    ["spaces and tabs", "  a:1 \t b:2 "],
    ["quotes", "\"a:1\"\n'b:2'"],
    ["quotes around all", '"a:1,b:2"'],
    ["a list of YAML", "- a:1\n- 'b:2'  # second\n"],
    ["comments", "# seeds\na:1 # rack 1\n// more\nb:2 // rack 2\n; end\n"],
    ["JSON", '["a:1", "b:2"]'],
    ["hand-edited JSON", '[\n  "a:1", // rack 1\n  "b:2",\n]\n'],
    ["single quotes in brackets", "['a:1', 'b:2']"],
    ["a YAML flow list", "[a:1, b:2]\n"],
    ["a YAML flow list in quotes", '"[ a:1,b:2 ]"'],
    ["JSON in quotes", `'["a:1","b:2"]'`],
    ["URLs", "http://a:1/ https://b:2"],
  ];
  for (const [form, text] of forms) {
    it(`reads ${form}`, () => assertEquals(read(text), ["a:1", "b:2"]));
  }

  for (
    const [form, text, message] of [
      ["a Markdown fence", '```json\n["a:1"]\n```', '"```json"'],
      ["a list of Markdown", "* `a:1`", '"*"'],
      ["curly quotes", "\u201ca:1\u201d", '"\u201ca:1\u201d"'],
      [
        "a zero-width space",
        "a:1,\u200bb:2",
        'invisible characters: current value is "\\u200bb:2"',
      ],
      ["a no-break space", "a:1\u00a0", '"a:1\\u00a0"'],
      ["a byte-order mark after the start", "a:1\n\ufeffb:2", '"\\ufeffb:2"'],
      ["an invisible letter", "a\u3164:1", '"a\\u3164:1"'],
      ["UTF-16 without a mark", "a\0:\x001\0", '"a\\u0000:\\u00001\\u0000"'],
    ]
  ) {
    it(`refuses ${form}, and shows the entry`, () => {
      assertThrows(() => read(text), TypeError, message);
    });
  }

  it("counts lines from 1, whatever ends them", () => {
    assertEquals(addressEntries("# x\r\na\r\r\n\nb,c"), [
      { text: "a", line: 2 },
      { text: "b", line: 5 },
      { text: "c", line: 5 },
    ]);
  });

  it("tells a list in brackets from an address", () => {
    assertEquals(read("[::1]:2\n[2001:db8::1]"), ["[::1]:2", "2001:db8::1"]);
    for (const nobody of ["[]", "", "# nobody", "[\n]"]) assertEquals(addressEntries(nobody), []);
  });

  it("reads any mix of address families, with or without brackets and quotes", async () => {
    const address = fc.constantFrom("a:1", "db:80", "10.0.0.1:2", "[::1]:3", "[fd00::a]:4", "cafe");
    const list = fc.array(address, { minLength: 1 });
    const form = fc.constantFrom("_", "[_]", "[ _ ]", '"_"', "'[_]'", "# seeds\n[_]\r\n");
    const law = fc.property(
      list,
      form,
      fc.constantFrom(",", ", ", " ", ",\n"),
      (list, form, gap) => {
        assertEquals(read(form.replace("_", list.join(gap))), list);
      },
    );
    await fc.assert(law, { seed: 1, numRuns: 500 });
    assertThrows(() => addressEntries("[a:1, [::1]:2"), SyntaxError, "must end with ]");
  });

  it("rejects an unterminated list, and one of other types", () => {
    assertThrows(() => addressEntries('["a:1", "b:2'), SyntaxError, "must end with ]");
    assertThrows(() => addressEntries('["a:1", 2]'), SyntaxError, "array of strings");
  });

  it("skips an empty string among others, and keeps a lone one to be rejected", () => {
    assertEquals(addressTexts(["a:1", ""]), ["a:1"]);
    assertEquals([addressTexts([]), addressTexts([""]), addressTexts([7])], [[], [""], [7]]);
  });
});

describe("readAddress()", () => {
  const refused: readonly (readonly [text: unknown, rule: string])[] = [
    ["a:99999", "a port from 1 to 65535"],
    ["a:0", "a port from 1 to 65535"],
    ["a:", "a port from 1 to 65535"],
    ["a:http", "a port from 1 to 65535"],
    ["http://a", "a port from 1 to 65535"],
    [":8080", "a host before the port"],
    ["", "a host before the port"],
    ["http://a:1/api", "without a path"],
    ["10.0.0.0/24", "without a path or the length of a prefix"],
    ["http://me:secret@a:1", "without a user"],
    ["2001:db8:0:0:0:0:0:1:8080", "brackets"],
    ["8080", "a whole IP address"],
    ["10.0.0.256:80", "a whole IP address"],
    ["peers=a:1", "no other characters"],
    [7, "a string"],
  ];
  for (const [text, rule] of refused) {
    it(`refuses ${JSON.stringify(text)}, and says why`, () => {
      const error = assertThrows(() => one(text), TypeError, rule);
      assertEquals(error.message.startsWith("Cannot read it as "), true);
      assertEquals(error.message.includes("secret"), false);
    });
  }

  it("accepts the forms of earlier releases", () => {
    for (
      const text of ["h", "h:1", "my_host.test.:1", "web.1:80", "[::1]:2", "::1", "fe80::1%eth0"]
    ) {
      assertEquals(one(text), text);
    }
  });
});
