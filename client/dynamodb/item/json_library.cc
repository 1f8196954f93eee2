// Boost.JSON's own code. It is compiled here, so that the program needs no shared library of Boost.
#include <boost/json/src.hpp>
