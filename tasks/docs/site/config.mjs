/**
 * VitePress's configuration. It runs in the folder that `../main.ts` prepares.
 *
 * @module
 */
import { readFileSync } from "node:fs";

const { name, sidebar } = JSON.parse(readFileSync("site.json", "utf8"));

/** Makes room for 100 columns of code. Until the outline fits beside them, it is a menu above. */
const CSS = `
.vp-doc pre code { font-size: 13px !important; }
.VPDoc .content-container { max-width: 880px !important; }
@media (min-width: 1280px) and (max-width: 1535px) {
  .VPDoc .aside { display: none !important; }
  .VPLocalNav:not(.empty) { display: block !important; }
}
@media (min-width: 1536px) { :root:root { --vp-layout-max-width: 1536px; } }`;

export default {
  title: name,
  description: `The manual of ${name}`,
  srcDir: "pages",
  metaChunk: true,
  ignoreDeadLinks: "localhostLinks",
  head: [
    ["script", { type: "module", src: "/diagram.js" }],
    ["link", { rel: "icon", href: "data:," }],
    ["style", {}, CSS],
  ],
  themeConfig: {
    sidebar,
    outline: [2, 3],
    search: { provider: "local" },
    // With a target, the browser loads the page instead of VitePress's router.
    nav: [
      { text: "Manual", link: "/docs/" },
      { text: "Examples", link: "/docs/#example-programs" },
      { text: "API", link: "/api/", target: "_self" },
    ],
  },
  vue: { template: { compilerOptions: { isCustomElement: (tag) => tag === "mermaid-diagram" } } },
  // The pages are written for GitHub: they use its anchors, and braces are only text.
  markdown: {
    attrs: { disable: true },
    anchor: {
      slugify: (title) => title.toLowerCase().replaceAll(/[^\w -]/g, "").replaceAll(" ", "-"),
    },
    config({ renderer: { rules }, utils: { escapeHtml } }) {
      const { fence } = rules;
      rules.code_inline = (tokens, i) => `<code v-pre>${escapeHtml(tokens[i].content)}</code>`;
      rules.fence = (tokens, i, ...rest) =>
        tokens[i].info === "mermaid"
          ? `<mermaid-diagram data-code="${escapeHtml(tokens[i].content)}"></mermaid-diagram>`
          : fence(tokens, i, ...rest);
    },
  },
};
