// custos: the command line of administrators.

#include "cli/session.hpp"

int main(int argc, char** argv) {
  return custos::cli::run(argc, argv);
}
