import { dot, line, ruleY, text } from "@observablehq/plot";
import type { Timeline } from "./data";
import { image, legend } from "./dom";
import { integer } from "./format";

type Point = [seconds: number, value: number];

/** Draws the first series as a solid line and the others dashed. */
export function drawTimeline(data: Timeline, label: string, width: number): Node[] {
  const end = Math.max(10, ...data.series.flatMap((series) => series.points.map(([seconds]) => seconds)));
  const [unit, divisor] = end > 300 ? ["Minutes", 60] : ["Seconds", 1];
  const position = { x: (point: Point) => point[0] / divisor, y: (point: Point) => point[1] };
  // A distant limit would flatten the curve.
  const limits = data.limit <= 20 * data.peak ? [data.limit] : [];
  const svg = image(label, {
    width,
    height: 280,
    marginLeft: 52,
    marginTop: 30,
    marginBottom: 42,
    x: { domain: [0, end / divisor], label: `${unit} since the scenario started`, labelAnchor: "center", labelArrow: "none" },
    y: { domain: [0, 1.12 * Math.max(1, data.peak, ...limits)], grid: true, label: data.unit, labelArrow: "none", ticks: 5 },
    marks: [
      ruleY([0], { stroke: "var(--muted)" }),
      ruleY([data.peak], { stroke: "var(--accent)", strokeDasharray: "1 4" }),
      ruleY(limits, { stroke: "var(--error)", strokeWidth: 1.5 }),
      text(limits, { y: (limit: number) => limit, text: () => data.limitLabel, frameAnchor: "right", dy: -9, fill: "var(--error)" }),
      data.series.map((series, i) => {
        const color = i === 0 ? "var(--accent)" : "var(--muted)";
        const title = (point: Point) => `${series.name} after ${point[0]} s\n${integer(point[1])} ${data.unit}`;
        return [
          line(series.points, { ...position, stroke: color, strokeWidth: 2, strokeDasharray: i === 0 ? undefined : "5 5" }),
          dot(series.points, { ...position, className: `series-${i}`, fill: color, r: i === 0 ? 3.5 : 2, title }),
        ];
      }),
    ],
  });
  return [
    svg,
    legend(...data.series.map((series, i) => `${i === 0 ? "──" : "– –"} ${series.name}`), "··· Highest value, including between samples"),
  ];
}
