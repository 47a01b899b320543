# Builds one service three times: for production, as a test, and as a Lambda function. It needs an installed library, and ../bootstrap.
cmake_minimum_required(VERSION 3.20)
project(shop C CXX)
set(CMAKE_CXX_STANDARD 17)

set(lambdainvoke_USE_STATIC_LIBS ON) # Lambda does not have the library
find_package(lambdainvoke CONFIG REQUIRED)
find_package(CURL REQUIRED)

# For AWS, build this on Amazon Linux 2023, for the architecture in template.yaml.
add_executable(bootstrap src/lambda.cc ../bootstrap/bootstrap.c)
target_link_libraries(bootstrap lambdainvoke::lambdainvoke CURL::libcurl)
set_target_properties(bootstrap PROPERTIES RUNTIME_OUTPUT_DIRECTORY lambda)

option(ONLY_BOOTSTRAP "Build only the Lambda function, which needs neither SQLite nor GoogleTest" OFF)
if(ONLY_BOOTSTRAP)
    return()
endif()
find_package(lambdainvoke CONFIG REQUIRED COMPONENTS sqlite)
find_package(GTest REQUIRED)

add_executable(shop src/main.cc)
target_link_libraries(shop lambdainvoke::sqlite)

add_executable(test_shop test/test_shop.cc)
target_link_libraries(test_shop lambdainvoke::lambdainvoke GTest::gtest_main)
enable_testing()
add_test(NAME shop COMMAND test_shop)
