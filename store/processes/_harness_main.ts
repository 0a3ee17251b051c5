import { member } from "./_harness_member.ts";
import { serveCalls } from "./_harness_remote.ts";

serveCalls(member);
