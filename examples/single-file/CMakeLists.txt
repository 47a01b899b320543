# The library in a project that takes it from its repository, as by FetchContent with SOURCE_SUBDIR examples/single-file:
# amalgamate.py generates the one source file and its CMakeLists.txt. It needs Python, and no GNU tool.
cmake_minimum_required(VERSION 3.16)
project(lambdainvoke_single LANGUAGES C)

find_package(Python3 REQUIRED COMPONENTS Interpreter)
execute_process(COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/amalgamate.py ${CMAKE_CURRENT_BINARY_DIR}/single RESULT_VARIABLE failed)
if(failed)
    message(FATAL_ERROR "lambdainvoke: amalgamate.py has failed")
endif()
add_subdirectory(${CMAKE_CURRENT_BINARY_DIR}/single ${CMAKE_CURRENT_BINARY_DIR}/library)
