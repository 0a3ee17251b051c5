// The same code as a different program.
import "./server_main.ts";
