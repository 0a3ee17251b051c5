export const MIB: number = 1024 * 1024;

export function sum(values: readonly number[]): number {
  return values.reduce((all, one) => all + one, 0);
}

/** Prints a row of a Markdown table, numbers with three digits. */
export function row(...cells: readonly (string | number)[]): void {
  const texts = cells.map((cell) => cell.toLocaleString("en", { maximumSignificantDigits: 3 }));
  console.log(`| ${texts.join(" | ")} |`);
}

/** Begins a table. */
export function head(...titles: readonly string[]): void {
  console.log();
  row(...titles);
  row(...titles.map(() => "---"));
}

/** Milliseconds until something is done. */
export async function timed(act: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await act();
  return performance.now() - beganMs;
}
