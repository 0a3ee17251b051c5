import { CREATE_LIFECYCLE } from "../../cluster/member_lifecycle.ts";

/** Whether `threaded.ts` is loaded. */
export const isThreaded = (): boolean => CREATE_LIFECYCLE in {};
