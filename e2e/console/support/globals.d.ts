// The globals that the vendored libraries give to the console's scripts.

import "uplot";

type HtmxEventName = "after:request" | "after:swap" | "config:request";

declare global {
  const dagre: any;
  const htmx: { process(element: Element): void };
  const Idiomorph: { defaults: { callbacks: object }; morph(old: Element, fresh: Node[], options: object): void };
  interface HtmxContext {
    sourceElement: HTMLElement;
    request: { headers: Record<string, unknown> };
    response: { status: number; headers: Headers };
    text: string;
  }
  interface DocumentEventMap extends Record<`htmx:${HtmxEventName}`, CustomEvent<{ ctx: HtmxContext }>> {}
}
