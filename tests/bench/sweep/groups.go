// The list of all groups.

package main

func allGroups(z sizes) []group {
	return []group{
		rangeGroup(z.of("few keys"), 100, 100),
		rangeGroup(z.of("many keys"), 50_000, 100),
		rangeGroup(z.of("large keys"), 5000, 12_000),
		valueGroup(z.of("values near 1 KB"), 1000, ""),
		valueGroup(z.of("values near 2 KB"), 2000, ""),
		valueGroup(z.of("values near 12 KB"), 12_000, ""),
		valueGroup(z.of("values near 12 KB, TLS"), 12_000, "ecdsa"),
		valueGroup(z.of("values near 100 KB"), 100_000, ""),
		valueGroup(z.of("values near 1 MB"), 1_000_000, ""),
		oldValueGroup(z.of("old value")),
		kvGroup(z.of("kv")),
		watchGroup(z.of("watch")),
		leaseGroup(z.of("lease")),
		lockGroup("lock"),
		simpleTokenGroup(z.of("auth, simple")),
		jwtGroup(z.of("auth, RS256"), "RS256", "rsa"),
		jwtGroup(z.of("auth, ES256"), "ES256", "ecdsa"),
		clientCertificateGroup(z.of("auth, certificate")),
		handshakeGroup("tls, ecdsa", "ecdsa"),
		handshakeGroup("tls, rsa", "rsa"),
		httpGroup(z.of("http")),
		storeGroup(z.of("tiny store"), 100, 100),
		storeGroup(z.of("many-key store"), 200_000, 100),
		storeGroup(z.of("large store"), 10_000, 12_000),
		clusterGroup(z.of("cluster of 1"), 1),
		clusterGroup(z.of("cluster of 3"), 3),
	}
}
