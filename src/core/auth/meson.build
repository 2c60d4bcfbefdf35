auth_lib = static_library('auth', 'accounts.cc', 'role.cc', 'tokens.cc', dependencies: [base_dep, xxhash_dep])
auth_dep = declare_dependency(link_with: auth_lib, dependencies: base_dep)
