/**
 * How the page looks: light or dark as the reader's system says, from a phone to a wall. No state is told by its hue alone.
 *
 * @module
 */

const COLOURS = `
:root {
  color-scheme: light dark;
  --page: #f4f5f8; --card: #fff; --line: #e2e5ec; --text: #171c28; --plain: #5c6578;
  --good: #13753f; --warn: #955400; --bad: #c22433;
  --lead: #3556d4; --copy: #d6dffb; --copy-text: #28418f; --amber: #ffd98a; --stripe: #a5e3dc;
}
@media (prefers-color-scheme: dark) {
  :root {
    --page: #0e1117; --card: #171b24; --line: #2a303d; --text: #e7eaf1; --plain: #9aa3b6;
    --good: #56d08c; --warn: #f2b84f; --bad: #ff8089;
    --lead: #88a3ff; --copy: #2a375f; --copy-text: #c2cfff; --amber: #6b4a0c; --stripe: #17615b;
  }
}
.good { color: var(--good) }
.warn { color: var(--warn) }
.bad { color: var(--bad) }
.plain, small, time, dt, thead, summary, .legend, #heading p { color: var(--plain) }
.leads { background: var(--lead); color: var(--card) }
.holds, .whole { background: var(--copy); color: var(--copy-text) }
.behind, .moving {
  background: repeating-linear-gradient(135deg, var(--stripe) 0 4px, var(--card) 4px 6px);
  box-shadow: inset 0 0 0 1px var(--stripe);
}
.short { background: var(--amber); box-shadow: inset 0 -2px var(--warn) }
.leaderless { background: var(--bad); color: var(--card) }
[data-state=down] .bar i { background: none; color: var(--bad); box-shadow: inset 0 0 0 1px }
`;

const FRAME = `
* { box-sizing: border-box; margin: 0; min-width: 0 }
body {
  max-width: 100rem; margin: auto; padding: 0 24px 24px; overflow-wrap: anywhere;
  background: var(--page); color: var(--text);
  font: .875rem/1.45 Inter, system-ui, sans-serif;
}
h1 { font-size: 1.375rem }
h2 { font-size: .9375rem; font-weight: 600 }
b { font-weight: 600; unicode-bidi: isolate }
small, time, dt, thead, summary, .legend { font-size: .75rem; font-weight: 400 }
time, .number { font-variant-numeric: tabular-nums }
code { font: .75rem ui-monospace, monospace }
ul, ol { padding: 0; list-style: none }
i {
  display: grid; place-content: center; border-radius: 3px; overflow: hidden; white-space: nowrap;
  font-size: .6875rem; font-style: normal; forced-color-adjust: none;
}
button, input {
  padding: 6px 14px; border: 1px solid var(--line); border-radius: 7px;
  background: var(--card); color: inherit; font: inherit;
}
button:disabled { opacity: .5 }
td button { padding: 1px 10px; white-space: nowrap }
dialog {
  width: 26rem; margin: auto; padding: 18px; border: 1px solid var(--line); border-radius: 10px;
  background: var(--card); color: inherit;
}
dialog form, dialog label { display: grid; gap: 8px }
dialog:has(li) { width: 46rem }
#tasks { max-height: 60vh; overflow: auto }
#tasks li { display: grid; grid-template-columns: 1fr auto; gap: 0 12px; padding: 8px 4px; border-top: 1px solid var(--line) }
#tasks li > * { grid-column: 1; overflow-wrap: anywhere; white-space: pre-wrap }
#tasks li > button { grid-area: 1 / 2 / 4; align-self: center }
button, summary, [data-p] { cursor: pointer }
:focus-visible { outline: 2px solid var(--lead); outline-offset: 3px }
[aria-selected] { outline: 2px solid var(--text) }
header, #heading, .head, .legend { display: flex; flex-wrap: wrap; align-items: baseline; gap: 2px 14px }
header { position: sticky; top: 0; z-index: 1; padding: 14px 0; background: var(--page) }
#heading, .head h2 { margin-right: auto }
main { display: grid; gap: 14px }
.stale main { filter: grayscale(1); opacity: .7 }
.card { padding: 14px 18px; border: 1px solid var(--line); border-radius: 10px; background: var(--card) }
.card:empty { display: none }
.head { margin-bottom: 10px }
.columns, #summary { display: flex; flex-wrap: wrap; gap: 14px }
.dot::before {
  content: ""; display: inline-block; width: .55em; height: .55em; margin: 0 .45em .08em 0;
  border-radius: 50%; background: currentColor;
}
.legend i { display: inline-block; width: 10px; height: 10px; margin: 0 5px -1px 0 }
.scroll { max-height: 14.5rem; overflow: auto }
table { width: 100%; border-collapse: collapse }
th, td { padding: 4px 16px 4px 0; text-align: left; font-weight: inherit }
tr > :last-child { padding-right: 0 }
thead { white-space: nowrap }
`;

const SECTIONS = `
.verdict { flex: 1 1 22rem; border-color: currentColor; background: color-mix(in srgb, currentColor 6%, var(--card)) }
.verdict h2 { font-size: 1.25rem; text-transform: capitalize }
.verdict ul { display: grid; gap: 4px; color: var(--text) }
#summary dl { flex: 1 1 30rem; display: grid; grid-template-columns: repeat(auto-fit, minmax(7rem, 1fr)); gap: 10px; align-items: center }
#summary dd b { font-size: 1.5rem }
#findings { border-color: var(--bad) }
#findings dl { display: grid; grid-template-columns: fit-content(35%) 1fr; gap: 6px 20px; margin-top: 8px }
#findings dt { color: inherit; font: inherit }
#members small { margin-left: 3px }
#members td, #members small { white-space: nowrap }
#members [data-label=version] { max-width: 14rem; overflow: hidden; text-overflow: ellipsis }
#members tbody { border-top: 1px solid var(--line) }
#members tbody tr:last-child > * { padding-bottom: 9px }
.zone th { padding: 7px 0 0; color: var(--plain); font-size: .75rem }
.number { text-align: right }
.picture { width: 43% }
.bar { display: flex; gap: 2px; height: 20px }
.bar i { width: calc(100% / var(--tiles) - 2px); container-type: inline-size }
@container (width < 14px) { .bar span { display: none } }
#partitions { flex: 4 1 30rem }
#map { display: grid; grid-template-columns: repeat(16, 1fr); grid-auto-rows: 26px; gap: 3px }
#map.dense { grid-template-columns: repeat(auto-fill, minmax(6px, 1fr)); grid-auto-rows: 6px; gap: 1px }
.dense i { border-radius: 0; font-size: 0 }
#chosen { display: flex; flex-wrap: wrap; gap: 4px 20px; margin: 14px 0 10px }
#rows { font-size: .75rem }
#rows tr { border-top: 1px solid var(--line) }
#moves { flex: 2 1 19rem }
#moves .scroll { max-height: 13.5rem }
#moves li { display: grid; grid-template-columns: 30px 1fr auto; gap: 2px 8px; align-items: center; padding: 5px 2px }
#moves li i { height: 24px; grid-row: span 2 }
#moves li progress { grid-column: 2 / 4; height: 3px; margin: 0 }
progress { display: block; appearance: none; width: 100%; height: 6px; margin-bottom: 8px; border: 0; border-radius: 3px; overflow: hidden; background: var(--line) }
::-webkit-progress-bar { background: var(--line) }
::-webkit-progress-value { background: var(--lead) }
::-moz-progress-bar { background: var(--lead) }
#events { flex: 3 1 22rem }
#events li { display: grid; grid-template-columns: max-content max-content 1fr; align-items: baseline; padding: 3px 0 }
#events time { margin-right: 10px }
`;

const INVENTORY = `
.columns:not(:has(> :not(:empty))), .error:empty { display: none }
#rate, #latency, #memory { flex: 1 1 22rem }
#rate, #latency { display: flex; flex-direction: column }
#rate:empty, #latency:empty { display: none }
#rate h2, #latency h2 { width: 100% }
:is(#stores, #collections) th small { display: block }
.legend b { color: var(--text) }
svg { flex: 1 0 84px; width: 100%; height: 84px; overflow: visible; border-block: 1px solid var(--line) }
path { fill: none; stroke: currentColor; stroke-width: 2; stroke-linecap: round; stroke-linejoin: round; vector-effect: non-scaling-stroke }
.series0 { color: var(--lead) }
.series1 { color: var(--good); stroke-dasharray: 5 4; --dash: dashed }
.series2 { color: var(--bad); stroke-dasharray: 0 4; --dash: dotted }
.legend [class^=series] { width: 14px; height: 4px; margin-bottom: 0; border-radius: 0; border-top: 2px var(--dash, solid) }
.axis { display: flex; justify-content: space-between }
#memory .scroll ul { display: grid; grid-template-columns: fit-content(35%) 1fr max-content; gap: 0 10px; align-items: center; font-size: .75rem }
#memory .scroll li { display: contents }
#memory .scroll small { text-align: right }
.gauge { display: flex; height: 8px; border-radius: 3px; overflow: hidden; box-shadow: inset 0 0 0 1px var(--line) }
.gauge i { border-radius: 0 }
#jobs .scroll { max-height: 26rem }
#jobs details + details, .facts tbody tr { border-top: 1px solid var(--line) }
#jobs summary {
  display: grid; grid-template-columns: 3fr 3fr 2fr 11.5rem 5fr 3fr; gap: 2px 14px; align-items: center;
  padding: 6px 0; color: inherit; font-size: inherit; outline-offset: -2px;
}
#jobs summary > b::before { content: "▸ "; color: var(--plain) }
#jobs [open] summary > b::before { content: "▾ " }
#jobs .facts { margin-bottom: 10px; font-size: .75rem }
.error { grid-column: 1 / -1; font-size: .75rem }
.marks { display: flex; gap: 2px }
.marks i { width: 16px; height: 16px; background: color-mix(in srgb, currentColor 16%, var(--card)) }
.facts td { font-variant-numeric: tabular-nums }
#stores td, #collections td, #kinds td, #queues td, #bullmq td, #locks [data-label=since] { white-space: nowrap }
:is(#stores, #collections, #kinds, #queues, #bullmq) tr > :not(:first-child) { text-align: right }
#queues details, #queues > p { padding-top: 6px }
#queues pre { margin: 6px 0 0; padding-left: 12px; border-left: 2px solid var(--line); font-size: .75rem; white-space: pre-wrap; overflow-wrap: anywhere }
#stores { flex: 4 1 31rem }
#locks { flex: 3 1 25rem }
#kinds { flex: 1 1 32rem }
@media (max-width: 62rem) {
  #jobs summary { display: flex; flex-wrap: wrap }
  #jobs summary > b, .error { width: 100% }
  :is(#queues, #bullmq) :is(table, tbody) { display: block }
  :is(#queues, #bullmq) :is(thead, td:empty) { display: none }
  :is(#queues, #bullmq) tbody tr { display: flex; flex-wrap: wrap; gap: 0 10px; padding: 6px 0 }
  :is(#queues, #bullmq) tr > * { padding: 0 }
  :is(#queues, #bullmq) th { width: 100% }
}
@media (max-width: 34rem) {
  .facts, .facts tbody { display: block }
  .facts thead, .facts td:empty { display: none }
  .facts tr { display: flex; flex-wrap: wrap; gap: 0 10px; padding: 6px 0 }
  .facts tr > * { padding: 0 }
  .facts th { width: 100% }
}
`;

const NARROW = `
@media (max-width: 62rem) {
  #members table, #members tbody { display: block }
  #members thead { display: none }
  #members tr { display: flex; flex-wrap: wrap; align-items: baseline; gap: 3px 10px; padding: 7px 0 }
  #members tbody tr:nth-child(n) > * { padding: 0 }
  #members .state { margin-left: auto }
  .picture { width: 100% }
  .bar { gap: 1px }
  .bar i { width: calc(100% / var(--tiles) - 1px) }
  [data-label] { font-size: .75rem }
  [data-label]::before { content: attr(data-label) " "; color: var(--plain) }
}
@media (max-width: 34rem) {
  body { padding: 0 10px 10px }
  .card { padding: 12px }
  #heading { display: block }
  [data-label] small, [data-label=contact]:not(.bad) { display: none }
  #findings dl { display: block }
  #map { grid-template-columns: repeat(8, 1fr); grid-auto-rows: 32px }
}
`;

/** The page's style sheet. */
export const STYLE: string = COLOURS + FRAME + SECTIONS + INVENTORY + NARROW;
