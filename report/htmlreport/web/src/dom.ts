import { type PlotOptions, plot } from "@observablehq/plot";

/** Creates an element. Strings become text nodes, never markup. */
export function element<K extends keyof HTMLElementTagNameMap>(
  tag: K,
  className: string,
  ...children: (Node | string)[]
): HTMLElementTagNameMap[K] {
  const node = document.createElement(tag);
  if (className) node.className = className;
  node.append(...children);
  return node;
}

/** Creates an SVG element. */
export function svg(tag: string, attributes: Record<string, string | number>, ...children: (Node | string)[]): SVGElement {
  const node = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, String(value));
  node.append(...children);
  return node;
}

/** Draws a plot as a single labeled image. */
export function image(label: string, options: PlotOptions): Element {
  const chart = plot(options);
  chart.querySelector("style")?.remove(); // the Content Security Policy allows only the page's stylesheet
  for (const group of chart.querySelectorAll("[aria-label]")) group.removeAttribute("aria-label"); // invalid without a role
  chart.setAttribute("role", "img");
  chart.setAttribute("aria-label", label);
  return chart;
}

export function legend(...entries: (HTMLElement | string)[]): HTMLElement {
  return element("div", "legend", ...entries.map((entry) => (typeof entry === "string" ? element("span", "", entry) : entry)));
}

/** The room for the details of a selection, in pixels. */
export const inspectorWidth = 340;

/** Reports whether the details fit beside a chart. */
export function isWide(width: number): boolean {
  return width > 2.5 * inspectorWidth;
}
