/**
 * Renders metrics in Prometheus's text format 0.0.4 and in OpenMetrics 1.0.
 *
 * @module
 */

interface Sample {
  readonly metricName?: string;
  readonly labels: object;
  readonly value: number;
  /** prom-client's counters and histograms may attach one. Its timestamp is in seconds. */
  readonly exemplar?:
    | { readonly labelSet: object; readonly value: number; readonly timestamp: number }
    | null;
}

/** The samples that share a `# TYPE` line. */
export interface Family {
  readonly name: string;
  readonly help: string;
  readonly type: string;
  readonly values: readonly Sample[];
}

/** Renders one family, without a final newline. */
export function renderFamily({ name, help, type, values }: Family, contentType: string): string {
  const isOpen = isOpenMetrics(contentType);
  // OpenMetrics requires the suffix on a counter's samples, and omits it from the family's name.
  const hasSuffix = isOpen && type === "counter";
  const family = hasSuffix ? name.replace(/_total$/, "") : name;
  const sampleName = hasSuffix ? `${family}_total` : name;
  let text = `# HELP ${family} ${escaped(help, isOpen)}\n# TYPE ${family} ${type}`;
  for (const { metricName = sampleName, labels, value, exemplar } of values) {
    const pairs = labelPairs(labels);
    text += `\n${metricName}${pairs && `{${pairs}}`} ${float(value)}`;
    if (isOpen && exemplar?.timestamp !== undefined) {
      text += ` # {${labelPairs(exemplar.labelSet)}} ${
        float(exemplar.value)
      } ${exemplar.timestamp}`;
    }
  }
  return text;
}

/** Joins rendered families into the body of a scrape. */
export function joinFamilies(families: readonly string[], contentType: string): string {
  return isOpenMetrics(contentType)
    ? [...families, "# EOF\n"].join("\n")
    : `${families.join("\n\n")}\n`;
}

function isOpenMetrics(contentType: string): boolean {
  return contentType.startsWith("application/openmetrics-text");
}

function labelPairs(labels: object): string {
  return Object.entries(labels).map(([name, value]) => `${name}="${escaped(`${value}`, true)}"`)
    .join(",");
}

function escaped(text: string, escapesQuotes: boolean): string {
  return text.replace(escapesQuotes ? /["\\]/g : /\\/g, "\\$&").replaceAll("\n", "\\n");
}

function float(value: number): string {
  if (value === Infinity) return "+Inf";
  return value === -Infinity ? "-Inf" : String(value);
}
