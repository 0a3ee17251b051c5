/** The database and the certificates that a setup can need. @module */
import { execFileSync } from "node:child_process";
import { chownSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { ADDRESSES, type Host } from "./host.ts";

/** PostgreSQL refuses to run as root. */
const NOBODY = 65_534;

/** Starts a single etcd server, and returns its URL. */
export async function startEtcd(host: Host, directory: string): Promise<string> {
  const url = `http://${host.ip}:2379`;
  await host.start([
    "etcd",
    `--data-dir=${directory}/etcd`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    "--logger=zap",
  ]).writes("err", "serving client traffic");
  return url;
}

/** Starts PostgreSQL, and returns its URL. */
export async function startPostgres(host: Host, directory: string): Promise<string> {
  const bin = execFileSync("pg_config", ["--bindir"], { encoding: "utf8" }).trim();
  const cwd = `${directory}/postgres`;
  const user = ["setpriv", `--reuid=${NOBODY}`, `--regid=${NOBODY}`, "--clear-groups"];
  mkdirSync(cwd);
  chownSync(cwd, NOBODY, NOBODY);
  const initdb = [`${bin}/initdb`, "-D.", "-Uapp", "-Atrust", "-N", "-EUTF8", "--no-locale"];
  const { code, output } = await host.start([...user, ...initdb], { cwd }).ended;
  if (code !== 0) throw new Error(`Cannot create the database: ${output}`);
  writeFileSync(`${cwd}/pg_hba.conf`, "host all app samenet trust\n");
  await host.start([...user, `${bin}/postgres`, "-D.", `-h${host.ip}`, "-k", "", "-F"], { cwd })
    .writes("err", "ready to accept");
  return `postgres://app@${host.ip}/postgres`;
}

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
