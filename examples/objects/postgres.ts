import type { Cluster } from "@ck/cluster";
import { type Objects, objects } from "@ck/cluster/objects";

/** A `Pool` of the package `pg` fits. */
export interface Database {
  query(sql: string, values: unknown[]): Promise<{ rows: { balance: number }[] }>;
}

export const SCHEMA = `CREATE TABLE IF NOT EXISTS accounts
  (key text PRIMARY KEY, token bigint NOT NULL, balance integer NOT NULL DEFAULT 0)`;
// A new owner raises the fence and reads in one statement: no former owner can write after it.
const TAKE = `INSERT INTO accounts (key, token) VALUES ($1, $2)
  ON CONFLICT (key) DO UPDATE SET token = $2 WHERE accounts.token <= $2 RETURNING balance`;
const ADD = `UPDATE accounts SET balance = balance + $3
  WHERE key = $1 AND token = $2 RETURNING balance`;

type Account = { add(amount: number): Promise<number> };

/** Accounts whose data lies in PostgreSQL, and which only their present owner can change. */
export function accounts(cluster: Cluster, database: Database): Objects<Account> {
  return objects(cluster, "account", async ({ key, token }) => {
    const fenced = async (sql: string, ...values: unknown[]) => {
      const { rows: [row] } = await database.query(sql, [key, token, ...values]);
      if (row === undefined) throw new Error(`Another member owns ${key} by now`);
      return row.balance;
    };
    await fenced(TAKE);
    return { add: (amount: number) => fenced(ADD, amount) };
  }, { storage: false });
}
