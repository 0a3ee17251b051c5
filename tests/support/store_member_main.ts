import { member } from "./store_member.ts";
import { serveCalls } from "./remote.ts";

serveCalls(member);
