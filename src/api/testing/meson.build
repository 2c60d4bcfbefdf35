api_testing_lib = static_library('api_testing', 'frames.cc', dependencies: [api_dep, cold_dep], build_by_default: false)
