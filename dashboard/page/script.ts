/**
 * What runs in the browser. It is a string, as bundlers would rewrite the source of a function. All HTML that it handles was escaped by the member.
 *
 * @module
 */
import { ACTION_SCRIPT } from "./queue_actions.ts";

/** Changes only what differs, so that focus, selected text, scrolling and open tables stay. */
const UPDATING = `
const byId = (id) => document.getElementById(id);

// Children are matched by their keys, and those without one by their order.
function morph(old, fresh) {
  const have = Map.groupBy(old.childNodes, (node) => node.dataset?.key);
  const want = [...fresh.childNodes].map((next) => patch(have.get(next.dataset?.key)?.shift(), next));
  const kept = new Set(want);
  for (const node of [...old.childNodes]) if (!kept.has(node)) node.remove();
  let place = old.firstChild;
  for (const node of want) {
    if (node === place) place = place.nextSibling;
    else old.insertBefore(node, place);
  }
}

function patch(node, next) {
  if (node?.nodeName !== next.nodeName) return next;
  if (node.isEqualNode(next)) return node;
  if (node.nodeType !== Node.ELEMENT_NODE) node.data = next.data;
  else if (!node.hasAttribute("data-kept")) {
    for (const name of node.getAttributeNames()) {
      if (name !== "open" && !next.hasAttribute(name)) node.removeAttribute(name);
    }
    for (const { name, value } of next.attributes) node.setAttribute(name, value);
    morph(node, next);
  }
  return node;
}

const clock = new Intl.DateTimeFormat([], { timeStyle: "medium", hourCycle: "h23" });
const day = new Intl.DateTimeFormat([], { month: "short", day: "numeric" });

function localize(root) {
  for (const time of root.querySelectorAll("time")) {
    const date = new Date(time.dateTime);
    const isToday = date.toDateString() === new Date().toDateString();
    time.textContent = (isToday ? "" : day.format(date) + " ") + clock.format(date);
  }
}

// A content security policy forbids style attributes, but allows the CSS object model.
function applyStyles() {
  for (const node of document.querySelectorAll("[data-style]")) node.style.cssText = node.dataset.style;
}

function update(sections) {
  const focused = document.activeElement;
  for (const [id, html] of Object.entries(sections)) {
    const template = document.createElement("template");
    template.innerHTML = html;
    localize(template.content);
    if (byId(id)) morph(byId(id), template.content);
  }
  // An element loses the focus when it is moved.
  if (document.activeElement !== focused) focused?.focus({ preventScroll: true });
  applyStyles();
  choose(chosen);
}
`;

/** One partition is marked wherever it appears. */
const CHOOSING = `
let chosen = 0;

function choose(id) {
  const row = byId("rows")?.rows[id];
  if (!row) return;
  chosen = id;
  for (const mark of document.querySelectorAll("[aria-selected]")) mark.ariaSelected = null;
  for (const mark of document.querySelectorAll('[data-p="' + id + '"]')) mark.ariaSelected = "true";
  byId("map").setAttribute("aria-activedescendant", "p" + id);
  byId("chosen").querySelectorAll("dd").forEach((value, i) => {
    const text = row.cells[i].textContent;
    if (value.textContent !== text) value.textContent = text;
  });
}

addEventListener("click", ({ target }) => {
  const mark = target.closest("[data-p]");
  if (mark) choose(Number(mark.dataset.p));
});

addEventListener("keydown", (event) => {
  const map = event.target;
  if (map.id !== "map" || event.altKey || event.ctrlKey || event.metaKey) return;
  const columns = getComputedStyle(map).gridTemplateColumns.split(" ").length;
  const id = {
    ArrowLeft: chosen - 1,
    ArrowRight: chosen + 1,
    ArrowUp: chosen - columns,
    ArrowDown: chosen + columns,
    Home: 0,
    End: map.children.length - 1,
  }[event.key];
  if (id === undefined) return;
  event.preventDefault();
  choose(id);
});
`;

/**
 * Marks a stale page and reconnects, since EventSource gives up after a status such as 502 and has no idle
 * timeout. A hidden tab disconnects, because browsers allow six connections per server.
 */
const LISTENING = `
const SILENCE_MS = 6000;
const RETRY_MS = 1000;
let source;
let timer;
let paused = false;
let heard = new Date();

function say(tone, text) {
  document.body.classList.toggle("stale", tone === "bad");
  byId("link").className = "dot " + tone;
  if (byId("link").textContent !== text) byId("link").textContent = text;
}

function after(ms, act) {
  clearTimeout(timer);
  timer = setTimeout(act, ms);
}

function retitle(word) {
  document.title = document.title.replace(/^[^·]*/, word + " ");
}

function lost() {
  source.close();
  say("bad", "No answer since " + clock.format(heard) + ". Try another member.");
  retitle("no answer");
  after(RETRY_MS, listen);
}

function listen() {
  source?.close();
  clearTimeout(timer);
  if (paused || document.hidden) {
    retitle("paused");
    return say("warn", "Paused at " + clock.format(heard));
  }
  source = new EventSource(location.origin + location.pathname + location.search);
  source.onerror = lost;
  source.onmessage = ({ data }) => {
    heard = new Date();
    update(JSON.parse(data));
    say("good", "Live");
    after(SILENCE_MS, lost);
  };
  after(SILENCE_MS, lost);
}

byId("pause").hidden = false;
byId("pause").onclick = ({ target }) => {
  paused = !paused;
  target.textContent = paused ? "Resume" : "Pause";
  listen();
};
document.addEventListener("visibilitychange", listen);
localize(document);
applyStyles();
choose(chosen);
listen();
`;

/** The page's script. */
export const SCRIPT: string = UPDATING + CHOOSING + ACTION_SCRIPT + LISTENING;
