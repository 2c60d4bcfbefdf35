lease_lib = static_library('lease', 'lessor.cc', include_directories: root_inc, dependencies: [base_dep, absl_dep])
lease_dep = declare_dependency(link_with: lease_lib, include_directories: root_inc, dependencies: base_dep)
lease_test_sources = files('lessor_test.cc')
