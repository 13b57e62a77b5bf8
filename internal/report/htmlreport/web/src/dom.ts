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

/** Draws a plot as a single labeled image. */
export function image(label: string, options: PlotOptions): Element {
  const svg = plot(options);
  svg.querySelector("style")?.remove(); // the Content Security Policy allows only the page's stylesheet
  for (const group of svg.querySelectorAll("[aria-label]")) group.removeAttribute("aria-label"); // invalid without a role
  svg.setAttribute("role", "img");
  svg.setAttribute("aria-label", label);
  return svg;
}

export function legend(...entries: string[]): HTMLElement {
  return element("div", "legend", ...entries.map((entry) => element("span", "", entry)));
}

/** The room for the details of a selection, in pixels. */
export const inspectorWidth = 340;

/** Reports whether the details fit beside a chart. */
export function isWide(width: number): boolean {
  return width > 2.5 * inspectorWidth;
}
