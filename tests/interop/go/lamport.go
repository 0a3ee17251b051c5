package main

// lamportClock orders state changes: it advances past every time that it observes. Not safe for
// concurrent use.
type lamportClock uint64

// tick increments the clock and returns the new time.
func (c *lamportClock) tick() uint64 {
	*c++
	return uint64(*c)
}

// observe advances past t, unless t is older. Time wraps at 2^64.
func (c *lamportClock) observe(t uint64) {
	if t >= uint64(*c) {
		*c = lamportClock(t + 1)
	}
}
