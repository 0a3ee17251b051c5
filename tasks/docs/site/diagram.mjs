/**
 * Draws the manual's diagrams in the browser. Only a page that has one loads Mermaid.
 *
 * @module
 */
let loaded;
let count = 0;

customElements.define(
  "mermaid-diagram",
  class extends HTMLElement {
    async connectedCallback() {
      if (this.shadowRoot) return;
      const shadow = this.attachShadow({ mode: "open" });
      await (loaded ??= new Promise((onload, onerror) => {
        const script = document.createElement("script");
        document.head.append(Object.assign(script, { src: "/mermaid.js", onload, onerror }));
      }));
      const { svg } = await globalThis.mermaid.render(`diagram-${count++}`, this.dataset.code);
      shadow.innerHTML = `<div style="background: white; border-radius: 8px">${svg}</div>`;
    }
  },
);
