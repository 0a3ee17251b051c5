// @ts-nocheck: test code
/** The tests that `plain_kernel_test.ts` runs in a child process with the JavaScript kernel. */
import "./_harness_plain.ts"; // first: the others place keys while they load
import "./hash/hash_test.ts";
import "./key_test.ts";
import "./laws_test.ts";
import "./vectors_test.ts";
