/**
 * Members by zone, each with a bar of what it leads and holds: in a balanced cluster the bars end alike.
 *
 * @module
 */
import { contactOf, roleOf, toneOf, versionOf, viewOf, zonesOf } from "../core/reading.ts";
import { counted, percent } from "../core/words.ts";
import type { MemberStatus, Status } from "../status.ts";
import { key, legend, type Markup, markup } from "./markup.ts";

/** A bar has a tile for each partition up to this count; beyond that they would be thinner than the gaps between them. */
const MAX_TILES = 96;
const MEANINGS = { leads: "leads", holds: "holds a replica", behind: "gets a replica, or lags" };

type Bar = (member: MemberStatus) => Markup;
type MemberReplicas = Record<keyof typeof MEANINGS, number[]>;

/** The table of members. */
export function members(status: Status): Markup {
  const isNode = status.kind === "node";
  const bar = isNode ? shareBars(status) : partitionBars(status);
  const zones = zonesOf(status);
  const groups = [...zones].map(([zone, all]) => {
    const head = (zone !== "" || zones.size > 1) &&
      markup`<tr class="zone"><th colspan="8" scope="rowgroup"><b>${zone || "no zone"}</b>
<small>${counted(all.length, "member")}</small></th></tr>`;
    return markup`<tbody>${head}${all.map((member) => row(member, status, bar))}</tbody>`;
  });
  const load = isNode
    ? markup`<th>Keys</th><th class="number">Share</th>`
    : markup`<th>Partitions</th><th class="number">Leads</th><th class="number">Holds</th>`;
  return markup`<div class="head"><h2>Members</h2>${!isNode && legend(MEANINGS)}</div>
<table><thead><tr><th>Member</th><th>State</th>${load}
<th>View</th><th>Version</th><th>Last contact</th></tr></thead>${groups}</table>`;
}

function row(member: MemberStatus, status: Status, bar: Bar): Markup {
  const { name, addr, state, weight = 1, says, differs, answers } = member;
  const notes = [
    roleOf(member, status),
    weight !== 1 && `weight ${weight}`,
    says?.unencryptedConnections && `unencrypted connections: ${says.unencryptedConnections}`,
  ].filter(Boolean);
  const viewVersion = says?.version && `version ${says.version}`;
  return markup`<tr data-member="${name}" data-state="${state}"${key(name)}>
<th scope="row"><b>${name}</b> <small>${addr !== name && addr}</small></th>
<td class="state"><span class="dot ${toneOf(state)}">${state}</span>
<small>${notes.join(", ")}</small></td>
${bar(member)}
<td data-label="view" class="${differs && "bad"}" title="${viewVersion}">
<code>${viewOf(member)}</code>${differs && " differs"}</td>
<td data-label="version" title="${says && `@ck/cluster ${says.release}`}">
${versionOf(member)} <small>${says?.runtime}</small></td>
<td data-label="contact" class="${answers === false && "bad"}">${contactOf(member)}</td></tr>`;
}

function partitionBars({ members, partitions }: Status): Bar {
  const all = new Map<string, MemberReplicas>(
    members.map(({ name }) => [name, { leads: [], holds: [], behind: [] }]),
  );
  for (const { id, leader, replicas, behind } of partitions) {
    for (const name of replicas) all.get(name)?.[name === leader ? "leads" : "holds"].push(id);
    for (const name of behind) all.get(name)?.behind.push(id);
  }
  const max = Math.max(1, ...[...all.values()].map((own) => Object.values(own).flat().length));
  return ({ name, leads, holds }) => {
    const tiles = Object.entries(all.get(name)!).flatMap(([kind, ids]) =>
      max > MAX_TILES
        ? [stretch(kind, ids.length / max)]
        : ids.map((id) => markup`<i class="${kind}" data-p="${id}"><span>${id}</span></i>`)
    );
    return markup`<td class="picture"><div class="bar" aria-hidden="true" data-style="--tiles:${max}">${tiles}</div></td>
<td class="number" data-label="leads">${leads}</td><td class="number" data-label="holds">${holds}</td>`;
  };
}

function shareBars({ members }: Status): Bar {
  const max = Math.max(...members.map(({ share = 0 }) => share)) || 1;
  return (
    { share = 0 },
  ) => markup`<td class="picture"><div class="bar">${stretch("leads", share / max)}</div></td>
<td class="number" data-label="share">${percent(share, 1)}</td>`;
}

function stretch(kind: string, fraction: number): Markup {
  return markup`<i class="${kind}" data-style="width:${(100 * fraction).toFixed(2)}%"></i>`;
}
