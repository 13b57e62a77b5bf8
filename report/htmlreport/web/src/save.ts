// Saves a section's graphs and matrices as one SVG file that needs no stylesheet.
import { element, svg } from "./dom";
import { textWidth } from "./format";

const margin = 16;
const lineHeight = 18;
const minWidth = 440; // fits every legend
const inherited = ["fill", "stroke", "stroke-width", "stroke-dasharray", "font-size", "text-anchor", "dominant-baseline"];

/** Copies an element, with its computed styles as attributes. */
function styledCopy(node: Element, parent?: CSSStyleDeclaration): Element {
  const [copy, style] = [node.cloneNode() as Element, getComputedStyle(node)];
  for (const name of inherited) {
    const value = style.getPropertyValue(name);
    if (value === parent?.getPropertyValue(name)) copy.removeAttribute(name);
    else copy.setAttribute(name, value);
  }
  for (const child of node.childNodes) copy.append(child instanceof Element ? styledCopy(child, style) : child.cloneNode());
  return copy;
}

function wrap(text: string, width: number): string[] {
  const lines: string[] = [];
  for (const word of text.split(" ")) {
    const fits = lines.length > 0 && textWidth(`${lines.at(-1)} ${word}`) <= width;
    lines.push(fits ? `${lines.pop()} ${word}` : word);
  }
  return lines;
}

/** Turns a legend into text. A color ramp becomes a square for each tick. */
function legendText(node: Node): SVGElement[] {
  if (!(node instanceof Element)) return [svg("tspan", {}, node.textContent ?? "")];
  const style = getComputedStyle(node);
  if (!node.matches(".ramp")) return [svg("tspan", { dx: 12, fill: style.color }, node.textContent ?? "")];
  return [...node.children].flatMap((tick, i) => [
    svg("tspan", { dx: 12, fill: style.getPropertyValue("--tone"), "fill-opacity": 0.12 + 0.44 * i }, "■ "),
    svg("tspan", {}, tick.textContent ?? ""),
  ]);
}

/** Places the charts side by side, each with its caption and legend. */
function picture(charts: Element): SVGElement {
  const style = getComputedStyle(charts);
  const panels = [...charts.querySelectorAll("svg")].map((chart) => {
    const width = Math.max(chart.viewBox.baseVal.width, minWidth);
    return { chart, width, caption: wrap(chart.closest("figure")?.querySelector("figcaption")?.textContent ?? "", width) };
  });
  const top = 2 * margin + lineHeight * Math.max(...panels.map((p) => p.caption.length));
  const height = top + Math.max(...panels.map((p) => p.chart.viewBox.baseVal.height)) + lineHeight + margin;
  const parts = [svg("rect", { width: "100%", height: "100%", fill: style.getPropertyValue("--card") })];
  let x = margin;
  for (const { chart, width, caption } of panels) {
    const selected = [...chart.querySelectorAll(".selected")];
    for (const node of selected) node.classList.remove("selected");
    const copy = styledCopy(chart);
    for (const node of selected) node.classList.add("selected");
    for (const side of ["width", "height"] as const) copy.setAttribute(side, String(chart.viewBox.baseVal[side]));
    copy.setAttribute("overflow", "visible");
    parts.push(
      ...caption.map((line, i) => svg("text", { x, y: margin + lineHeight * (i + 0.7) }, line)),
      svg("g", { transform: `translate(${x},${top})` }, copy),
      svg("text", { x, y: height - margin }, ...[...(chart.nextElementSibling?.childNodes ?? [])].flatMap(legendText)),
    );
    x += width + margin;
  }
  const font = { "font-family": style.fontFamily, "font-size": 12, fill: style.color };
  return svg("svg", { width: x, height, viewBox: `0 0 ${x} ${height}`, ...font }, ...parts);
}

export function addSaveButton(charts: Element): void {
  const button = element("button", "", "Save as SVG");
  button.addEventListener("click", () => {
    const link = element("a", "");
    link.download = `${charts.closest("section")?.id}.svg`;
    link.href = URL.createObjectURL(new Blob([new XMLSerializer().serializeToString(picture(charts))], { type: "image/svg+xml" }));
    link.click();
  });
  charts.after(element("div", "controls", button));
}
