// The web server, on a runtime without node:sqlite.
import process from "node:process";

const { getBuiltinModule } = process;
Object.assign(process, {
  getBuiltinModule: (id: string) => id === "node:sqlite" ? undefined : getBuiltinModule(id),
});
await import("./server_main.ts");
