import { dot, ruleX, ruleY, text } from "@observablehq/plot";
import type { Chart, SizeChange } from "./data";
import { element, image, legend } from "./dom";
import { bytes, clip, integer, textWidth } from "./format";

/** Draws each workload's size per proxy before and after a change, on a log scale. */
export function drawChanges(changes: SizeChange[], chart: Chart, width: number): Node[] {
  const limits = chart.limit ? [chart.limit] : [];
  const above = changes.slice(0, chart.above ?? 0);
  const existing = changes.filter((c) => c.before > 0);
  const sizes = [...existing.map((c) => c.before), ...changes.map((c) => c.after), ...limits];
  // The margin keeps a change of a few bytes from spanning the whole chart.
  const [low, high] = [Math.min(...sizes) / 1.5, Math.max(...sizes) * 1.5];
  const wide = width > 700;
  const steps = high / low > (wide ? 1000 : 20) ? [1] : [1, 2, 5];
  const ticks = Array.from({ length: 10 }, (_, power) => steps.map((step) => step * 10 ** power)).flat();
  const labelWidth = Math.min(width / 3, Math.max(...changes.map((c) => textWidth(c.workload))));
  const color = (c: SizeChange) => {
    if (above.includes(c)) return "var(--error)";
    return c.after > c.before ? "var(--warning)" : "var(--accent)";
  };
  const title = (c: SizeChange) => `${c.workload}\n${integer(c.before)} → ${integer(c.after)} bytes per proxy`;
  const summary = (c: SizeChange) => {
    if (c.before === 0) return wide ? `${bytes(c.after)} (new)` : "new";
    const percent = `${c.after > c.before ? "+" : ""}${(100 * (c.after / c.before - 1)).toFixed(1)}%`;
    return wide ? `${bytes(c.before)} → ${bytes(c.after)} (${percent})` : percent;
  };
  const svg = image(chart.finding, {
    width,
    height: 24 * changes.length + 50 + 16 * limits.length,
    marginTop: 6 + 16 * limits.length,
    marginBottom: 44,
    marginLeft: labelWidth + 12,
    marginRight: Math.max(...changes.map((c) => textWidth(summary(c)))) + 12,
    x: {
      type: "log",
      domain: [low, high],
      ticks: ticks.filter((tick) => tick >= low && tick <= high),
      tickFormat: (tick: number) => bytes(tick).replace(".0", ""),
      grid: true,
      label: "Size per proxy (log scale)",
      labelAnchor: "center",
      labelArrow: "none",
    },
    y: { domain: changes.map((c) => c.workload), tickFormat: (name: string) => clip(name, labelWidth), tickSize: 0, label: null },
    color: { type: "identity" },
    marks: [
      ruleY(changes, { y: "workload", stroke: "var(--line)", strokeDasharray: "1 3" }),
      ruleX(limits, { stroke: "var(--error)", strokeWidth: 1.5 }),
      text(limits, {
        className: "limit",
        x: (n: number) => n,
        text: (n: number) => `Limit: ${bytes(n)}`,
        frameAnchor: "top",
        dy: -16,
        fill: "var(--error)",
      }),
      ruleY(existing, { y: "workload", x1: "before", x2: "after", stroke: color, strokeWidth: 2 }),
      dot(existing, { y: "workload", x: "before", r: 5, stroke: "var(--muted)", fill: "var(--card)", title }),
      dot(changes, { className: "after", y: "workload", x: "after", r: 4.5, fill: color, title }),
      dot(above, { className: "above", y: "workload", x: "after", r: 8, stroke: "var(--error)", title }),
      text(changes, { y: "workload", text: summary, frameAnchor: "right", textAnchor: "start", dx: 8 }),
    ],
  });
  const key = legend("○ Before");
  key.append(element("span", "after-key", "● After"));
  if (above.length > 0) key.append(element("span", "lost", "◉ Above the limit"));
  return [key, svg];
}
