// Boost.JSON's own code. It is compiled here, so that the program needs no shared library of Boost.
#ifndef __clang_analyzer__  // the linter has nothing to say of it, and takes long to find that out
#include <boost/json/src.hpp>
#endif
