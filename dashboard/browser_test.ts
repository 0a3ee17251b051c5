// @ts-nocheck: test code
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { after, before, describe, it } from "node:test";
import { Hono } from "hono";
import { basicAuth } from "hono/basic-auth";
import { bodyLimit } from "hono/body-limit";
import { compress } from "hono/compress";
import { etag } from "hono/etag";
import { secureHeaders } from "hono/secure-headers";
import { timeout } from "hono/timeout";
import type { Browser, BrowserContextOptions, Page } from "playwright-core";
import { Cluster, memory } from "../cluster/mod.ts";
import { Node } from "../membership/mod.ts";
import { queue } from "../cluster/services/messaging.ts";
import { memoryNetwork } from "../transport/mod.ts";
import { exclusive, once } from "../cluster/services/objects/mod.ts";
import { needsBrowser, openBrowser } from "../tests/_harness_browser.ts";
import { freePorts } from "../tests/_free_ports.ts";
import { MemberProcess } from "../tests/_harness_members.ts";
import { eventually } from "../tests/support/program.ts";
import { readOnlyToken } from "../transport/secure/keys.ts";
import { listen } from "../transport/server/listen.ts";

const SLOW = { timeout: 120_000 };

async function failTask(tasks, id: string, message: string): Promise<void> {
  await tasks.add(1, { id, attempts: 1 });
  await using _ = tasks.work(() => Promise.reject(new Error(message)));
  await eventually("it has failed", async () => (await tasks.get(id)).state === "failed");
}

describe("the page in a browser", needsBrowser(), () => {
  let browser: Browser;
  before(async () => void (browser = await openBrowser()), SLOW);
  after(() => browser?.close(), SLOW);

  /** The page may have no error, be loaded once, and ask for nothing but its own URL and assets. */
  async function visit(
    url: string,
    options: BrowserContextOptions,
    act: (page: Page) => Promise<void>,
    otherUrls: string[] = [],
  ) {
    const page = await browser.newPage(options);
    const seen: string[] = [];
    page.setDefaultTimeout(50_000);
    page.on("pageerror", ({ message }) => seen.push(message));
    page.on("console", (line) => /Content.Security/i.test(line.text()) && seen.push(line.text()));
    page.on("load", () => seen.push("loaded"));
    page.on(
      "request",
      (request) =>
        request.url().replace(/[?&]ck-asset=\w+$/, "") === url || seen.push(request.url()),
    );
    try {
      await page.goto(url);
      await page.locator("#link.good").waitFor();
      await act(page);
      assertEquals(seen, ["loaded", ...otherUrls]);
    } finally {
      await page.close();
    }
  }

  it("works behind middleware and a content security policy of 'self'", SLOW, async () => {
    await using cluster = await Cluster.join({ coordination: memory() });
    const advertiseAddr = "127.0.0.1:1";
    const transport = memoryNetwork().transport(advertiseAddr);
    await using node = new Node({ name: "a", clusterName: "c", advertiseAddr, transport });
    await node.start();
    const app = new Hono()
      .use(secureHeaders({ contentSecurityPolicy: { defaultSrc: ["'self'"] } }))
      .use(timeout(30_000), etag(), bodyLimit({ maxSize: 1_024 }), compress())
      .use((c, next) => c.req.query("token") === "t" ? next() : c.body(null, 403))
      .route("/cluster", cluster.api()).route("/node", node.page());
    await using server = await listen({ fetch: app.fetch });
    for (const path of ["cluster/", "node"]) {
      const streams = (path === "node" ? [] : ["status", "v1/watch", "v1/events"]).map((name) =>
        `http://${server.addr}/cluster/${name}?token=t`
      );
      await visit(
        `http://${server.addr}/${path}?token=t`,
        { colorScheme: "dark" },
        async (page) => {
          assertEquals(
            await page.evaluate("getComputedStyle(document.body).backgroundColor"),
            "rgb(14, 17, 23)",
          );
          if (path === "node") return;
          assert(await page.evaluate("document.querySelector('[data-style]').style.length > 0"));
          for (const stream of streams) {
            await page.evaluate((url) =>
              new Promise((resolve, reject) => {
                const source = new EventSource(url);
                source.onopen = () => resolve(source.close());
                source.onerror = reject;
              }), stream);
          }
        },
        streams,
      );
    }
  });

  it("pauses and resumes a queue behind a login, but only with the secret", SLOW, async () => {
    const secret = "sésame 🔑";
    await using cluster = await Cluster.join({ listen: "127.0.0.1:0", secret, logger: false });
    const tasks = queue(cluster, '<b>"mail"');
    await tasks.add(1);
    const httpCredentials = { username: "ops", password: "p" };
    const app = new Hono()
      .use(secureHeaders({ contentSecurityPolicy: { defaultSrc: ["'self'"] } }))
      .get("/cluster/*", basicAuth(httpCredentials)).route("/cluster", cluster.api());
    await using server = await listen({ fetch: app.fetch });
    for (const [end, verb] of [["", "Pause"], ["/", "Resume"]]) {
      const base = `http://${server.addr}/cluster`;
      await visit(`${base}${end}?t=1`, { httpCredentials }, async (page) => {
        // A browser's translation replaces the label and wraps it in an element.
        await page.getByRole("button", { name: `${verb} ${tasks.name}` }).evaluate((button) => {
          const label = button.firstChild;
          const translated = button.ownerDocument.createElement("font");
          translated.textContent = "Translated";
          label.replaceWith(translated);
          translated.click();
          translated.replaceWith(label);
        });
        await page.getByText(`${verb} the queue ${tasks.name}?`).waitFor();
        const field = page.getByLabel("Cluster secret");
        await field.fill("wrong");
        await field.press("Enter");
        await page.getByText("The secret was not accepted.").waitFor();
        assertEquals(await tasks.isPaused(), verb !== "Pause");
        await field.fill(secret);
        await field.press("Enter");
        await field.waitFor({ state: "hidden" });
        assertEquals(await tasks.isPaused(), verb === "Pause");
        await page.locator("[data-queue]", { hasNotText: verb }).click();
        assertEquals(await field.inputValue(), "");
      }, Array(2).fill(`${base}/pause-queue?t=1`));
    }
  });

  it("keeps the focus and an open panel on their queue when rows change places", SLOW, async () => {
    const secret = crypto.randomUUID();
    await using cluster = await Cluster.join({ listen: "127.0.0.1:0", secret, logger: false });
    const [a, b] = [queue(cluster, "a"), queue(cluster, "b")];
    for (const tasks of [a, b]) await failTask(tasks, "1", "refused");
    const app = new Hono().route("/cluster", cluster.api({ details: true }));
    await using server = await listen({ fetch: app.fetch });
    await visit(`http://${server.addr}/cluster`, {}, async (page) => {
      await page.locator("#queues summary", { hasText: /^a last/ }).click();
      await page.getByRole("button", { name: "Pause a" }).focus();
      // A task without a worker moves its queue to the top.
      await b.add(2);
      await page.locator("#queues tbody tr:first-child th", { hasText: "b" }).waitFor();
      assertEquals(await page.locator("#queues [open] b").allTextContents(), ["a"]);
      await page.keyboard.press("Enter");
      assertEquals(await page.locator("#question").textContent(), "Pause the queue a?");
    });
  });

  it("lists failed tasks as text, retries one, and reports a timeout", SLOW, async () => {
    const secret = crypto.randomUUID();
    await using cluster = await Cluster.join({ listen: "127.0.0.1:0", secret, logger: false });
    const tasks = queue(cluster, "mail");
    await failTask(tasks, "1", "<img src=x> was refused");
    await failTask(tasks, "2", "the mailbox is full");
    const hung = Promise.withResolvers();
    let hangs = false;
    const app = new Hono().post("*", (_, next) => hangs ? hung.promise : next())
      .route("/cluster", cluster.api());
    await using server = await listen({ fetch: app.fetch });
    const url = `http://${server.addr}/cluster`;
    await visit(url, {}, async (page) => {
      await page.getByRole("button", { name: "Failed tasks of mail" }).click();
      await page.getByLabel("Cluster secret").fill(secret);
      await page.keyboard.press("Enter");
      await page.locator("#tasks").getByText("<img src=x> was refused").waitFor();
      await page.getByRole("button", { name: "Retry 1" }).click();
      await page.getByText("1 is back in the queue.").waitFor();
      const { waiting, failed } = await tasks.stats();
      assertEquals([waiting, failed], [1, 1]);
      hangs = true;
      await page.getByRole("button", { name: "Retry 2" }).click();
      await page.getByText("timed out after 10 s. The change may have taken effect.").waitFor();
      hung.resolve(new Response());
      await page.keyboard.press("Escape");
      await page.locator("#tasks li").waitFor({ state: "detached" });
    }, ["failed-tasks", "retry-task", "retry-task"].map((path) => `${url}/${path}`));
  });

  it("updates behind the read-only token, and still acts with the secret", SLOW, async () => {
    const secret = crypto.randomUUID();
    await using cluster = await Cluster.join({ listen: "127.0.0.1:0", secret, logger: false });
    const tasks = queue(cluster, "mail");
    await tasks.add(1);
    const app = new Hono().route("/cluster", cluster.api({ token: true }));
    await using server = await listen({ fetch: app.fetch });
    const url = `http://${server.addr}/cluster`;
    const httpCredentials = { username: "", password: readOnlyToken(secret) };
    await visit(url, { httpCredentials }, async (page) => {
      await page.getByRole("button", { name: "Pause mail" }).click();
      await page.getByLabel("Cluster secret").fill(secret);
      await page.getByLabel("Cluster secret").press("Enter");
      await page.getByRole("button", { name: "Resume mail" }).waitFor();
      assert(await tasks.isPaused());
    }, [`${url}/pause-queue`]);
  });

  it("does not ask for the secret outside a secure context", SLOW, async () => {
    await using cluster = await Cluster.join({ listen: "127.0.0.1:0", logger: false });
    await queue(cluster, "mail").add(1);
    const app = new Hono().route("/cluster", cluster.api());
    const page = await browser.newPage();
    try {
      // The test answers every request itself, so the name is never resolved.
      await page.route("**", async (route) => {
        const request = route.request();
        const headers = request.headers();
        if (headers.accept === "text/event-stream") return await route.abort();
        const response = await app.request(request.url(), { headers });
        const contentType = response.headers.get("content-type");
        await route.fulfill({ contentType, body: await response.text() });
      });
      await page.goto("http://member.test/cluster");
      await page.getByRole("button", { name: "Pause mail" }).click();
      await page.getByText("not sent over plain HTTP").waitFor();
      assert(await page.getByLabel("Cluster secret").isHidden());
      assert(await page.getByRole("button", { name: "Confirm" }).isDisabled());
    } finally {
      await page.close();
    }
  });

  it("changes when a member is killed, and says so when its own is", SLOW, async () => {
    const ports = await freePorts(3);
    const seeds = ports.map((port) => `127.0.0.1:${port}`);
    const members = ports.map((port) => new MemberProcess(port, [seeds.join()]));
    try {
      await members[0]!.until("all three are there", ({ live }) => live.length === 3);
      await visit(`http://${seeds[0]}/cluster`, {}, async (page) => {
        const victim = page.locator(`[data-member=m${ports[2]}]`);
        await victim.locator(".leads").first().waitFor();
        await page.locator("#members .state", { hasText: /voter|controller/ }).nth(2).waitFor();
        await members[2]!.end("SIGKILL");
        await page.getByText(`m${ports[2]} is down`).first().waitFor();
        await victim.locator(".leads").first().waitFor({ state: "detached" });
        await page.locator(".bar .leads").nth(15).waitFor();
        await members[0]!.end("SIGKILL");
        await page.getByText("No answer since").waitFor();
        assertStringIncludes(await page.title(), "no answer");
      });
    } finally {
      for (const member of members) await member.end("SIGKILL");
    }
  });

  it(
    "shows jobs, locks and stores live, with details only where they are enabled",
    SLOW,
    async () => {
      const odd = `"'></script><u>&amp;${"long".repeat(30)}`;
      const coordination = memory();
      const cluster = await Cluster.join({ name: "a", coordination, secret: "s", logger: false });
      once(cluster, odd, "*/10 * * * * *", () => Promise.reject(new Error(`private ${odd}`)));
      const held = Promise.withResolvers<void>();
      void exclusive(cluster, `private ${odd}`, () => (held.resolve(), new Promise(() => {})));
      await held.promise;
      await cluster.store(odd).set("key", 1);
      await coordination.advance(12_000);
      const app = new Hono().route("/open", cluster.api()).route(
        "/ops",
        cluster.api({ details: true }),
      );
      await using server = await listen({ fetch: (request) => app.fetch(request) });
      await visit(
        `http://${server.addr}/ops`,
        { viewport: { width: 360, height: 740 } },
        async (page) => {
          assertEquals(await page.textContent("#jobs .error"), `Error: private ${odd}`);
          assertStringIncludes((await page.textContent("#locks tbody"))!, `private ${odd}`);
          await page.locator("#jobs summary").press("Enter");
          const runs = await page.locator("#jobs tbody tr").count();
          await cluster.store(odd).get("key");
          await coordination.advance(10_000);
          await page.locator("#jobs tbody tr").nth(runs).waitFor();
          await page.locator("#stores").getByText("100.0 %").waitFor();
          assert(
            await page.evaluate(
              "document.querySelector('#rate path.series0').getBBox().height > 0",
            ),
          );
          assertEquals(await page.locator("u").count(), 0);
          assertEquals(await page.evaluate("document.documentElement.scrollWidth"), 360);
        },
      );
      await visit(`http://${server.addr}/open`, {}, async (page) => {
        await page.getByText("1 lock held").waitFor();
        await page.getByText("The last run of 1 job did not succeed.").waitFor();
        await page.locator("#jobs summary").getByText("failed", { exact: true }).waitFor();
        assert(!(await page.content()).includes("private"));
      });
    },
  );

  it(
    "keeps names as text, and works by keyboard, on a phone, in the dark, behind a password",
    SLOW,
    async () => {
      const odd = `"'></title></script><u>&amp;${"long".repeat(30)}`;
      const coordination = memory();
      const join = (name: string) =>
        Cluster.join({
          name,
          coordination,
          clusterName: odd,
          zone: odd,
          metadata: { version: odd },
        });
      const cluster = await join(odd);
      const httpCredentials = { username: "ops", password: "for this test" };
      const app = new Hono().get("/ops/*", basicAuth(httpCredentials)).route("/ops", cluster.api());
      let isAway = false;
      const server = await listen({
        fetch: (request) => isAway ? new Response(null, { status: 502 }) : app.fetch(request),
      });
      const phone = {
        viewport: { width: 360, height: 740 },
        colorScheme: "dark",
        httpCredentials,
      } as const;
      await visit(`http://${server.addr}/ops`, phone, async (page) => {
        for (const key of ["Tab", "Tab", "ArrowDown", "ArrowRight", "Tab", "Enter"]) {
          await page.keyboard.press(key);
        }
        const { token } = cluster.leadership(cluster.partitions[9]!.id)!;
        assertEquals(await page.locator("#chosen dd").allTextContents(), [
          "9",
          odd,
          odd,
          String(token),
        ]);

        await join(`2${odd}`);
        await coordination.advance(5_000);
        await page.locator("#chosen").getByText(`2${odd}`).first().waitFor();
        assertStringIncludes((await page.textContent("#events"))!, `2${odd} joined`);
        assertEquals(
          await page.locator("details[open] summary:focus, #p9[aria-selected]").count(),
          2,
        );
        assertEquals(await page.locator("u").count(), 0);
        assert((await page.title()).endsWith(odd));
        assertEquals(await page.evaluate("document.documentElement.scrollWidth"), 360);
        assertEquals(
          await page.evaluate("getComputedStyle(document.body).backgroundColor"),
          "rgb(14, 17, 23)",
        );

        await page.getByRole("button", { name: "Pause" }).press("Enter");
        isAway = true;
        await page.getByRole("button", { name: "Resume" }).press("Enter");
        await page.locator("body.stale").waitFor();
        isAway = false;
        await page.locator("body:not(.stale) #link.good").waitFor();
      }).finally(() => server.close());
    },
  );
});
