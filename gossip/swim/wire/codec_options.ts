import type { Prng } from "../../../kit/pure/prng.ts";
import type { Keyring } from "./transforms/keyring.ts";
import type { WireLimits } from "./limits.ts";

/** Options shared by the packet and stream codecs. */
export interface CodecOptions {
  /** The cluster's name, at most 255 bytes of UTF-8; others' traffic is refused. Empty: no label. @default {""} */
  readonly label?: string;
  /** Whether to compress outbound traffic. Inbound traffic may use either form. @default {true} */
  readonly compression?: boolean;
  /** Keys to encrypt and decrypt with; without it nothing is encrypted and encrypted traffic is refused. ckit has none. @default {undefined} */
  readonly keyring?: Keyring | undefined;
  /**
   * Whether to refuse unencrypted traffic. Requires a keyring; set `false` while rolling out
   * encryption.
   *
   * @default {true}
   */
  readonly verifyIncoming?: boolean;
  /**
   * Whether to encrypt outbound traffic. Requires a keyring; set `false` while rolling out
   * encryption.
   *
   * @default {true}
   */
  readonly verifyOutgoing?: boolean;
  /** Draws nonces. With a keyring it must be unpredictable. */
  readonly random: Prng;
  /** Limits on the memory used for decoding. @default {defaultWireLimits} */
  readonly limits?: Partial<WireLimits>;
}
