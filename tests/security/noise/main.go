// An independent peer for the handshake in docs/internals/formats.md, on flynn/noise.
// Usage: noise ADDRESS SECRET dialler|acceptor FLAGS. It echoes the stream until its end.
package main

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"io"
	"net"
	"os"
	"slices"
	"strconv"

	"github.com/flynn/noise"
	"golang.org/x/crypto/scrypt"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func expect(got, want []byte) {
	if !hmac.Equal(got, want) {
		panic("unexpected bytes")
	}
}

func mac(key, data []byte) []byte {
	h := hmac.New(sha256.New, key)
	h.Write(data)
	return h.Sum(nil)
}

func take(from io.Reader, count int) []byte {
	bytes := make([]byte, count)
	must(io.ReadFull(from, bytes))
	return bytes
}

func start(psk, prologue []byte, initiator bool) *noise.HandshakeState {
	cipher := noise.CipherAESGCM
	if a, b := prologue[16], prologue[33]; a&b&1 != 0 && (a|b)&2 != 0 {
		cipher = noise.CipherChaChaPoly
	}
	os.Stdout.WriteString(cipher.CipherName())
	return must(noise.NewHandshakeState(noise.Config{
		CipherSuite:  noise.NewCipherSuite(noise.DH25519, cipher, noise.HashSHA256),
		Pattern:      noise.HandshakeNN,
		Initiator:    initiator,
		Prologue:     prologue,
		PresharedKey: psk,
	}))
}

func dial(conn net.Conn, psk, flags []byte) (sending, receiving *noise.CipherState) {
	offer := append([]byte("Noise1"), take(rand.Reader, 10)...)
	must(conn.Write(append([]byte{0xd1}, offer...)))
	expect(take(conn, 1), []byte{5})
	prologue := slices.Concat(offer, take(conn, 17), flags)
	state := start(psk, prologue, true)
	first, _, _, err := state.WriteMessage(flags, nil)
	must(conn.Write(must(first, err)))
	expect(take(conn, 1), []byte{0})
	payload, sending, receiving, err := state.ReadMessage(nil, take(conn, 80))
	expect(must(payload, err), mac(psk, prologue))
	return
}

func accept(conn net.Conn, psk, flags []byte) (sending, receiving *noise.CipherState) {
	opening := take(conn, 17)
	expect(opening[:7], []byte("\xd1Noise1"))
	challenge := slices.Concat(flags, take(rand.Reader, 16))
	must(conn.Write(append([]byte{5}, challenge...)))
	prologue := slices.Concat(opening[1:], challenge, take(conn, 1))
	state := start(psk, prologue, false)
	payload, _, _, err := state.ReadMessage(nil, take(conn, 48))
	expect(must(payload, err), nil)
	second, receiving, sending, err := state.WriteMessage([]byte{0}, mac(psk, prologue))
	must(conn.Write(must(second, err)))
	return
}

func main() {
	master := must(scrypt.Key([]byte(os.Args[2]), []byte("@ck/cluster secret 1"), 16384, 8, 1, 32))
	conn := must(net.Dial("tcp", os.Args[1]))
	handshake := accept
	if os.Args[3] == "dialler" {
		handshake = dial
	}
	flags := []byte{byte(must(strconv.Atoi(os.Args[4])))}
	sending, receiving := handshake(conn, mac(master, []byte("cluster")), flags)
	for {
		header := take(conn, 2)
		plain := must(receiving.Decrypt(nil, nil, take(conn, int(binary.BigEndian.Uint16(header)))))
		if len(plain) == 0 {
			return
		}
		must(conn.Write(must(sending.Encrypt(header, nil, plain))))
	}
}
