/** The two halves of a 64-bit integer. Their signs are ignored. */
export interface Halves {
  readonly high: number;
  readonly low: number;
}

/** A 64-bit integer in two halves, as BigInt would be ten times slower. All arithmetic is modulo 2^64. */
export class Word implements Halves {
  readonly high: number;
  readonly low: number;

  constructor(high = 0, low = 0) {
    this.high = high | 0;
    this.low = low | 0;
  }

  xor({ high, low }: Halves): Word {
    return new Word(this.high ^ high, this.low ^ low);
  }

  plus({ high, low }: Halves): Word {
    const sum = this.low + low | 0;
    return new Word(this.high + high + (sum >>> 0 < low >>> 0 ? 1 : 0), sum);
  }

  times({ high, low }: Halves): Word {
    const a = this.low >>> 16;
    const b = this.low & 0xffff;
    const c = low >>> 16;
    const d = low & 0xffff;
    // Long multiplication in 16-bit digits, so no sum reaches 2^32.
    const middle = Math.imul(a, d) + (Math.imul(b, d) >>> 16) | 0;
    const carry = Math.imul(b, c) + (middle & 0xffff) | 0;
    const top = Math.imul(a, c) + (middle >>> 16) + (carry >>> 16) | 0;
    return new Word(
      Math.imul(this.high, low) + Math.imul(this.low, high) + top,
      Math.imul(this.low, low),
    );
  }

  /** Rotates left by 1 to 31 bits. */
  rotate(bits: number): Word {
    const { high, low } = this;
    return new Word(high << bits | low >>> 32 - bits, low << bits | high >>> 32 - bits);
  }

  /** Returns `x ^ (x >>> bits)`, for 1 to 63 bits. */
  fold(bits: number): Word {
    const { high, low } = this;
    return bits < 32
      ? new Word(high ^ high >>> bits, low ^ (low >>> bits | high << 32 - bits))
      : new Word(high, low ^ high >>> bits - 32);
  }

  /** Unsigned less-than. */
  below({ high, low }: Halves): boolean {
    return this.high === high ? this.low >>> 0 < low >>> 0 : this.high >>> 0 < high >>> 0;
  }
}
