/**
 * Chooses the address that a node advertises to its peers. {@link advertiseAddress} tries an
 * explicit address, the environment, the route to a seed, and the interfaces. {@link firstAddress}
 * is that last step alone.
 *
 * @module
 */
export { advertiseAddress } from "./advertise_address.ts";
export type { AdvertiseAddressOptions } from "./advertise_address.ts";
export { firstAddress } from "./first_address.ts";
export type { FirstAddressOptions } from "./first_address.ts";
export { localAddressTo } from "./local_address.ts";
export type { LocalAddressOptions, RouteTarget } from "./local_address.ts";
export { NoAddressError } from "./no_address_error.ts";
export type { PassedOver } from "./no_address_error.ts";
export { type NetworkInterface, systemInterfaces } from "./system_interfaces.ts";
export type { DnsResolver, ResolveOptions, SrvRecord } from "../discovery/dns_resolver.ts";
