// @ts-nocheck: test code
/** The tests that `plain_engine_test.ts` runs in a child process with the JavaScript engine. */
import "./_harness_plain.ts"; // first: the others place keys while they load
import "./hash/hash_test.ts";
import "./key_test.ts";
import "./laws_test.ts";
import "./vectors_test.ts";
