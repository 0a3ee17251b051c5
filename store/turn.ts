/** Puts things off to one later turn of the event loop. What they put off in turn is done in the same one. */
export function gathering(defer: (act: () => void) => void): (act: () => void) => void {
  let acts: (() => void)[] = [];
  const run = () => {
    try {
      for (const act of acts) act();
    } finally {
      acts = [];
    }
  };
  return (act) => {
    if (acts.push(act) === 1) defer(run);
  };
}
