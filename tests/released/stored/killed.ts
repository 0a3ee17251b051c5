/** The directories of three members that were killed under writes, with Raft and with etcd. */
import { readKilled, writeKilled } from "./killed_cluster.ts";

export async function write(dir: string, etcdUrl: string): Promise<void> {
  await writeKilled({ dir: `${dir}/raft` });
  await writeKilled({ dir: `${dir}/etcd`, etcdUrl });
}

export async function read(dir: string, etcdUrl: string): Promise<void> {
  await readKilled({ dir: `${dir}/raft` });
  await readKilled({ dir: `${dir}/etcd`, etcdUrl });
}
