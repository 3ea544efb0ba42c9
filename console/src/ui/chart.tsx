import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { axisTop, type Sample, stack } from "../logic/chart";
import { DAY_S, number } from "../logic/words";

interface Props {
  title: string;
  /** These are unix seconds. */
  from: number;
  to: number;
  stepS: number;
  samples: Sample[];
  /** The series are stacked from the bottom in this order. */
  series: string[];
  /** The legend shows these values, with this caption, until the user points at a bar. */
  summary: [caption: string, values: Sample["values"]];
}

function timeText(at: number, withDay: boolean): string {
  const date = new Date(at * 1000);
  const time = date.toTimeString().slice(0, 5);
  return withDay ? `${date.toDateString().slice(0, 3)} ${time}` : time;
}

export function Chart({ title, from, to, stepS, samples, series, summary }: Props): VNode {
  const [pointed, point] = useState<Sample | undefined>();
  const top = axisTop(samples);
  // A bar covers a whole step, so the axis reaches from the start of the first one to the end of the last.
  const stepOf = (at: number): number => Math.floor(at / stepS) - Math.floor(from / stepS);
  const steps = stepOf(to) + 1;
  const gap = steps > 100 ? 0 : 0.1;
  const withDay = to - from >= DAY_S;
  const [caption, values] = pointed ? [timeText(pointed.at, withDay), pointed.values] : summary;
  const described = series.map((name) => `${number(summary[1][name] ?? 0)} ${name}`).join(", ");
  const byStep = new Map(samples.map((one) => [stepOf(one.at), one]));
  function follow({ currentTarget, clientX }: PointerEvent): void {
    const { left, width } = (currentTarget as Element).getBoundingClientRect();
    point(byStep.get(Math.floor(((clientX - left) / width) * steps)));
  }
  return (
    <figure class="chart">
      <div class="scale" aria-hidden="true">
        {[top, top / 2, 0].map((n) => (
          <span key={n}>{number(n)}</span>
        ))}
      </div>
      <svg
        role="img"
        aria-label={`${title}. ${summary[0]}: ${described}`}
        viewBox={`0 0 ${steps} 100`}
        preserveAspectRatio="none"
        onPointerMove={follow}
        onPointerLeave={() => point(undefined)}
      >
        <path d={`M0 0H${steps}M0 50H${steps}M0 100H${steps}`} />
        {[...byStep].map(([step, sample]) => (
          <g key={step} class={sample === pointed ? "pointed" : undefined}>
            {stack(sample, series, top).map(({ series, y, height }) => (
              <rect
                key={series}
                data-series={series}
                x={step + gap}
                width={1 - 2 * gap}
                y={y}
                height={height}
              />
            ))}
          </g>
        ))}
      </svg>
      <div class="times" aria-hidden="true">
        {[from, (from + to) / 2, to].map((at) => (
          <span key={at}>{timeText(at, withDay)}</span>
        ))}
      </div>
      <figcaption>
        <span>{caption}:</span>
        {[...series].reverse().map((name) => (
          <span key={name} data-series={name}>
            <b>{number(values[name] ?? 0)}</b> {name}
          </span>
        ))}
      </figcaption>
    </figure>
  );
}
