// The geometry of a chart of stacked bars. Positions and sizes are percentages of the plot.

/** One refused host among ten thousand must still be visible. */
const BAR_HEIGHT_MIN = 2;

export interface Sample {
  /** This is in unix seconds. */
  at: number;
  values: Record<string, number>;
}

export interface Bar {
  series: string;
  y: number;
  height: number;
}

export const sum = (numbers: number[]): number => numbers.reduce((a, b) => a + b, 0);

/** Returns the top of the axis: a round, even number that no sample exceeds. */
export function axisTop(samples: Sample[]): number {
  const most = Math.max(2, ...samples.map((one) => sum(Object.values(one.values))));
  const power = 10 ** Math.floor(Math.log10(most));
  const round = [1, 1.2, 1.6, 2, 3, 4, 6, 8, 10].map((factor) => Math.round(factor * power));
  return round.find((top) => top >= most && top % 2 === 0) ?? most;
}

/** Stacks the values from the bottom in the order of `series`. A later bar gives way to a tiny earlier one. */
export function stack({ values }: Sample, series: string[], top: number): Bar[] {
  let total = 0;
  let floor = 0;
  return series.flatMap((name) => {
    const value = values[name];
    if (!value) return [];
    total += value;
    const height = Math.max(BAR_HEIGHT_MIN, (100 * total) / top - floor);
    floor += height;
    return { series: name, y: 100 - floor, height };
  });
}
