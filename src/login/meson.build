login_lib = static_library('login', 'authenticator.cc', 'callers.cc', 'crypto_queue.cc', dependencies: replica_dep)
login_dep = declare_dependency(link_with: login_lib, dependencies: replica_dep)
if part != 'pure'
  crypto_deps = [tls_dep, dependency('libcrypt')]
  # A fuzz target tests it, so it keeps the fuzzer's probes.
  crypto_lib = static_library('login_openssl', 'hashes_openssl.cc', 'jwt_openssl.cc',
    dependencies: [crypto_deps, part == 'checked' ? [] : cold_dep])
  crypto_dep = declare_dependency(link_with: crypto_lib, dependencies: crypto_deps)
endif
