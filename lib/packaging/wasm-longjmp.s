# The exception tag that setjmp and longjmp use in WebAssembly. LLVM leaves it to the C library, and zig's does not define it.
    .globl __c_longjmp
    .tagtype __c_longjmp i32
__c_longjmp:
