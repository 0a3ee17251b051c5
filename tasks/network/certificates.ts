/** The certificates of a setup with TLS. @module */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { ADDRESSES } from "./host.ts";

/** PEM texts. */
export type Certificates = Readonly<Record<"ca" | "cert" | "key", string>>;

/** Creates an authority, and one certificate for all hosts. */
export function createCertificates(cwd: string): Certificates {
  const request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1";
  const issue = (args: string) =>
    execFileSync("openssl", `${request} ${args}`.split(" "), { cwd, stdio: "pipe" });
  issue("-subj /CN=ca -keyout ca-key -out ca");
  issue(
    "-subj /CN=member -keyout key -out cert -CA ca -CAkey ca-key -addext basicConstraints=CA:FALSE " +
      `-addext subjectAltName=${ADDRESSES.map((ip) => `IP:${ip}`)}`,
  );
  const read = (name: string) => readFileSync(`${cwd}/${name}`, "utf8");
  return { ca: read("ca"), cert: read("cert"), key: read("key") };
}
