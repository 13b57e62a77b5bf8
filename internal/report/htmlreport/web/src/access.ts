import type { AccessCell, AccessMatrix, Link } from "./data";
import { element } from "./dom";
import { count, integer } from "./format";
import { drawMatrix } from "./matrix";

/** Describes links with their paths and deciding policies. The first few are expanded. */
export function describeLinks(links: Link[]): HTMLElement[] {
  const fact = (label: string, text: string) => element("p", "", element("span", "muted", `${label}: `), text);
  return links.map((link, i) => {
    const details = element(
      "details",
      "",
      element("summary", "", `${link.clients} → ${link.target}`),
      fact("Allowed", link.allowed),
      fact("TLS", link.tls),
      fact("Policies", link.policies?.join(", ") ?? "no policy rule matches these requests"),
      element("ol", "path", ...(link.path ?? []).map((step) => element("li", "", step))),
    );
    details.open = i === 0 || links.length <= 3;
    return details;
  });
}

function describe(matrix: AccessMatrix, c: AccessCell | undefined): Node[] {
  if (!c) return [element("p", "", "These clients can reach nothing in this namespace.")];
  const nodes = [
    element("h3", "", `${count(c.targets, "destination", "destinations")} reachable`),
    ...describeLinks(c.links.flatMap((i) => matrix.links[i] ?? [])),
  ];
  if (c.omitted > 0) nodes.push(element("p", "muted", `${integer(c.omitted)} more. To list them, use -n or --from.`));
  return nodes;
}

/** Draws how many destinations the clients of each namespace can reach in each other namespace. */
export function drawAccessMatrix(matrix: AccessMatrix, label: string, width: number, signal: AbortSignal): Node[] {
  const model = {
    ...matrix,
    max: Math.max(...matrix.cells.map((c) => c.targets)),
    subject: "Client",
    subjects: "Clients",
    legend: "Reachable destinations",
    format: integer,
    value: (c: AccessCell) => c.targets,
    tooltip: (c: AccessCell) => count(c.targets, "destination", "destinations"),
    describe: (c?: AccessCell) => describe(matrix, c),
  };
  return drawMatrix(model, label, width, signal);
}
