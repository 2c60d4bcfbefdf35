package main

import (
	"bytes"
	"crypto"
	"crypto/ed25519"
	"crypto/elliptic"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"time"
)

// A trial is what one side presents, and how the other side is set up.
type trial struct {
	presented   [][]byte
	key         crypto.Signer
	authorities []byte
	revocations []byte
	commonName  string
	allowedHost string
	server      string   // The host that the judge connects to. Empty: the judge accepts.
	traits      []string // What was drawn.
	isStricter  bool     // docs/reference/etcd_compatibility.md lists a trait of it as one that only MetaStore refuses.
}

type drawing struct {
	*rand.Rand
	trial
}

// has is true once in `rarity` times.
func (d *drawing) has(rarity int, trait string) bool {
	isDrawn := d.IntN(rarity) == 0
	if isDrawn {
		d.traits = append(d.traits, trait)
	}
	return isDrawn
}

func pick[T any](d *drawing, trait string, choices ...T) T {
	i := d.IntN(len(choices))
	d.traits = append(d.traits, fmt.Sprint(trait, "#", i))
	return choices[i]
}

var (
	patterns = []string{"a.etcd", "*.etcd", "A.Etcd", "a.etcd.", "a*.etcd", "*", "*.b.etcd", "a.*.etcd", "a_1.etcd", "b.other"}
	hosts    = []string{"a.etcd", "a.etcd", "A.ETCD", "a.etcd.", "a.b.etcd", "etcd", "a_1.etcd", "10.0.0.1", "::1", "::ffff:10.0.0.1"}
)

func (d *drawing) common(role string, subject []byte, issuer *certificate) *certificate {
	c := &certificate{version: 3, serial: 1 + d.Int64N(6), subject: subject, from: -time.Hour, until: time.Hour,
		key: ecdsaKey(elliptic.P256()), digest: crypto.SHA256, issuer: issuer}
	if d.has(3, role+": other key") {
		_, edwards, _ := ed25519.GenerateKey(nil)
		c.key = pick(d, "key", rsaKeys[0], rsaKeys[1], crypto.Signer(edwards), ecdsaKey(elliptic.P384()))
	}
	if d.has(60, role+": key of 1,024 bits") {
		c.key, d.isStricter = weakRSAKey, true
	}
	if d.has(15, role+": other digest") {
		c.digest = pick(d, "digest", crypto.SHA1, crypto.SHA224, crypto.SHA512)
	}
	c.usesPSS = d.has(6, role+": PSS")
	if d.has(30, role+": out of date") {
		shift := pick(d, "shift", -2*time.Hour, 2*time.Hour)
		c.from, c.until = c.from+shift, c.until+shift
	}
	if d.has(25, role+": version 1") {
		c.version = 1
	}
	if d.has(80, role+": negative serial") {
		c.serial = -9
	}
	if d.has(30, role+": unknown extension") {
		c.add(99, pick(d, "critical", true, false), 1)
		if d.has(3, "twice") {
			c.add(99, false, 1)
		}
	}
	if d.has(5, role+": key identifiers that do not match") {
		c.add(14, d.has(20, "critical"), []byte{byte(d.IntN(3))})
		c.add(35, false, []any{tagged(0, false, []byte{byte(d.IntN(3))})})
	}
	if d.has(map[bool]int{true: 2, false: 12}[role == "leaf"], role+": extended key usage") {
		purpose := func(last int) asn1.ObjectIdentifier { return asn1.ObjectIdentifier{1, 3, 6, 1, 5, 5, 7, 3, last} }
		both := []any{purpose(1), purpose(2)}
		c.add(37, d.has(4, "critical"), pick(d, "usage", both, both, both, both[:1], both[1:], []any{purpose(3)},
			[]any{asn1.ObjectIdentifier{2, 5, 29, 37, 0}}))
	}
	if d.has(8, role+": policy") {
		c.add(32, d.has(2, "critical"), []any{[]any{asn1.ObjectIdentifier{1, 2, 3, d.IntN(2)}}})
	}
	return c
}

func (d *drawing) authority(role, name string, issuer *certificate) *certificate {
	c := d.common(role, commonNames(asn1.TagUTF8String, name), issuer)
	switch {
	case d.has(40, role+": no basic constraints"):
	case d.has(40, role+": no authority"):
		c.add(19, true, []any{})
	case d.has(6, role+": path length"):
		c.add(19, true, []any{true, pick(d, "length", 0, 1)})
	default:
		c.add(19, true, []any{true})
	}
	if d.has(30, role+": may not sign certificates") {
		c.add(15, true, asn1.BitString{Bytes: []byte{0x80}, BitLength: 1})
	} else if d.IntN(2) == 0 {
		c.add(15, true, asn1.BitString{Bytes: []byte{0x06}, BitLength: 7})
	}
	if d.has(8, role+": name constraints") {
		domain := func(tag int, text string) asn1.RawValue { return tagged(tag, false, []byte(text)) }
		base := pick(d, "base", domain(2, "etcd"), domain(2, ".etcd"), domain(2, "a.etcd"), domain(2, "other"),
			tagged(7, false, []byte{10, 0, 0, 0, 255, 0, 0, 0}))
		c.add(30, d.has(2, "critical"), []any{tagged(pick(d, "excluded", 0, 1), true, encode([]any{base}))})
	}
	if d.has(40, role+": demands a policy") {
		c.add(36, true, []any{tagged(0, false, []byte{0})})
	}
	return c
}

func (d *drawing) leaf(issuer *certificate) *certificate {
	subject := commonNames(asn1.TagUTF8String, "alice")
	if d.has(3, "other subject") {
		subject = pick(d, "subject", commonNames(asn1.TagUTF8String), commonNames(asn1.TagUTF8String, "root", "alice"),
			commonNames(asn1.TagPrintableString, "alice", "root"), commonNames(asn1.TagPrintableString, "a_b"),
			commonNames(asn1.TagUTF8String, "root\x00x"), commonNames(asn1.TagT61String, "caf\xe9"),
			commonNames(asn1.TagBMPString, "\x00b\x00o\x00b\x00\x00"), commonNames(asn1.TagIA5String, "a.etcd"),
			commonNames(asn1.TagUTF8String, "root", ""))
	}
	c := d.common("leaf", subject, issuer)
	if d.has(2, "leaf: key usage") {
		c.add(15, true, pick(d, "usage", asn1.BitString{Bytes: []byte{0xa0}, BitLength: 3},
			asn1.BitString{Bytes: []byte{0x30}, BitLength: 4}))
	}
	if !d.has(8, "no alternative names") {
		names := []any{tagged(2, false, []byte(pick(d, "name", patterns...)))}
		if d.has(2, "more names") {
			address := pick(d, "address", net.IP{10, 0, 0, 1}, net.IPv6loopback)
			names = append(names, tagged(2, false, []byte("*.etcd")), tagged(7, false, address))
		}
		c.add(17, d.has(8, "critical"), names)
	}
	return c
}

func (d *drawing) file(certificates []*certificate, encoded map[*certificate][]byte) []byte {
	var file []byte
	for _, c := range certificates {
		if d.has(8, "a comment") {
			file = append(file, "subject=CN = some\n# -----BEGIN CERTIFICATE-----\n\n"...)
		}
		block := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: encoded[c]})
		if d.has(60, "a damaged block") {
			block[pick(d, "place", 2, 40)], d.isStricter = '!', true
		}
		file = append(file, block...)
	}
	if d.has(5, "CRLF") {
		file = bytes.ReplaceAll(file, []byte("\n"), []byte("\r\n"))
	}
	if d.has(5, "no last line end") {
		file = bytes.TrimSpace(file)
	}
	return file
}

func drawTrial(seed uint64) trial {
	d := &drawing{Rand: rand.New(rand.NewPCG(seed, 0))}
	root := d.authority("root", "ca", nil)
	trusted, top := []*certificate{root}, root
	var sent []*certificate
	for d.has(3, "an intermediate") && len(sent) < 3 {
		top = d.authority("intermediate", pick(d, "name", "middle", "lower", "ca"), top)
		sent = append(sent, top)
		if d.has(5, "a second issue of it") {
			twin := d.authority("twin", "", top.issuer)
			twin.subject, twin.key = top.subject, top.key
			sent = append(sent, twin)
		}
	}
	if d.has(3, "another root of the same name") {
		other := d.authority("other root", "ca", nil)
		if d.has(2, "with the same key") {
			other.key = root.key
		}
		trusted = append(trusted, other)
	}
	leaf := d.leaf(top)
	switch {
	case d.has(10, "only the issuer is trusted"):
		trusted = []*certificate{top}
	case d.has(25, "only the leaf is trusted"):
		trusted = []*certificate{leaf}
	case d.has(25, "the root is not trusted"):
		trusted[0] = d.authority("stranger", pick(d, "name", "ca", "CA", "else"), nil)
	case d.has(25, "no intermediate is sent"):
		sent = nil
	}
	if d.has(5, "the root is sent") {
		sent = append(sent, root)
	}
	encoded := map[*certificate][]byte{}
	for _, group := range [][]*certificate{sent, trusted} {
		d.Shuffle(len(group), func(i, k int) { group[i], group[k] = group[k], group[i] })
	}
	for _, c := range slices.Concat(sent, trusted, []*certificate{leaf}) {
		encoded[c] = c.der()
	}
	for _, c := range append([]*certificate{leaf}, sent...) {
		d.presented = append(d.presented, encoded[c])
	}
	d.key, d.authorities = leaf.key, d.file(trusted, encoded)
	d.drawRules(leaf, trusted)
	return d.trial
}

func (d *drawing) drawRules(leaf *certificate, trusted []*certificate) {
	if d.has(3, "the judge connects") {
		d.server = pick(d, "host", hosts...)
	}
	if d.has(6, "a common name is demanded") {
		d.commonName = pick(d, "name", "alice", "root")
	} else if d.has(8, "a host is demanded") {
		d.allowedHost = pick(d, "host", hosts...)
	}
	if d.server == "" && d.has(3, "revocations") {
		serial := 1 + d.Int64N(6)
		d.revocations = leaf.revocations(serial)
		for _, c := range trusted {
			if c.serial == serial && bytes.Equal(c.signer().subject, leaf.signer().subject) {
				d.isStricter = true
			}
		}
	}
}
