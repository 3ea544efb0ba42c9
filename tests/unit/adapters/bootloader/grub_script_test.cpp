#include "adapters/bootloader/grub_script.hpp"

#include "tests/unit/adapters/bootloader/memory_disk.hpp"

#include <gtest/gtest.h>

namespace custos::bootloader {
namespace {

using namespace test;
using texts = std::vector<std::string>;

constexpr auto environment = "# GRUB Environment Block\n";
constexpr auto entry = "menuentry Linux {\nlinux /vmlinuz\n}\n";

class grub_scripts : public testing::Test {
protected:
  grub_scripts() {
    facts.config = "(hd0,gpt2)/grub/grub.cfg";
    facts.devices["0f-1e"] = "hd0,gpt2";
    disk.files["(hd0,gpt2)/vmlinuz"] = "a kernel";
    disk.files["(hd0,gpt2)/initrd"] = "an initrd";
  }

  result<std::vector<predicted_event>> run(const std::string& script) {
    disk.files[facts.config] = script;
    return run_grub(disk, facts);
  }

  /// What is measured behind the script itself, and before the entry that every script here has.
  texts measured(const std::string& script) {
    texts out;
    const auto events = run(script + "\n" + entry);
    EXPECT_TRUE(events) << events.failure().message;
    for (std::size_t i = 1; events && i < events->size(); ++i) {
      const auto& text = (*events)[i].text;
      if (text.starts_with("grub_cmd: menuentry Linux {"))
        break;
      out.push_back(text.substr(text.starts_with("grub_cmd: ") ? 10 : 0));
    }
    return out;
  }

  /// The kernel that is started.
  std::string started(const std::string& script) {
    const auto events = run(script);
    EXPECT_TRUE(events) << events.failure().message;
    for (const auto& e : events ? *events : std::vector<predicted_event>())
      if (e.text.starts_with("kernel_cmdline: "))
        return e.text.substr(16);
    return {};
  }

  void refuses(const std::string& script, errc code, const std::string& why) {
    const auto events = run(script);
    ASSERT_FALSE(events) << script;
    EXPECT_EQ(events.failure().code, code) << events.failure().message;
    EXPECT_NE(events.failure().message.find(why), std::string::npos) << events.failure().message;
  }

  memory_disk disk;
  grub_facts facts;
};

TEST_F(grub_scripts, measure_a_boot_in_its_order) {
  facts.kernel_events = 2;
  const auto events =
      run("menuentry 'Linux 6' --id six {\n  linux /vmlinuz ro  quiet\n  initrd /initrd\n}\n");
  ASSERT_TRUE(events) << events.failure().message;
  const std::vector<std::pair<std::uint32_t, std::string>> expected{
      {9, "(hd0,gpt2)/grub/grub.cfg"},
      {8, "grub_cmd: menuentry Linux 6 --id six {\n  linux /vmlinuz ro  quiet\n  initrd "
          "/initrd\n}"},
      {8, "grub_cmd: setparams Linux 6"},
      {8, "grub_cmd: linux /vmlinuz ro quiet"},
      {9, "/vmlinuz"},
      {4, "/vmlinuz"},
      {4, "/vmlinuz"},
      {8, "kernel_cmdline: /vmlinuz ro quiet"},
      {8, "grub_cmd: initrd /initrd"},
      {9, "/initrd"}};
  ASSERT_EQ(events->size(), expected.size());
  for (std::size_t i = 0; i < expected.size(); ++i) {
    const auto& e = (*events)[i];
    EXPECT_EQ(std::pair(e.pcr, e.text), expected[i]);
    EXPECT_EQ(e.type, e.pcr == 4 ? 0x80000003U : 13U);
    if (e.pcr != 8)
      continue;
    EXPECT_EQ(e.digest,
              to_bytes(byte_view(crypto::sha256(as_bytes(e.text.substr(e.text.find(':') + 2))))));
  }
  EXPECT_EQ(events->back().digest, to_bytes(byte_view(crypto::sha256(as_bytes("an initrd")))));
  EXPECT_EQ((*events)[5].digest, to_bytes(byte_view(crypto::sha256(as_bytes("program a kernel")))));
}

TEST_F(grub_scripts, expand_words_as_grub_does) {
  EXPECT_EQ(measured("set a='b  c'; echo $a \"$a\" x${a}y '$a' \"\" $none \"\\$a\" \\$a"),
            (texts{"set a=b  c", "echo b c b  c xb cy $a  $a $a"}));
  EXPECT_EQ(measured("a=1 # a comment\n# another\n\techo\t$a#2"), (texts{"a=1", "echo 1#2"}));
}

TEST_F(grub_scripts, take_one_branch) {
  EXPECT_EQ(measured("if false; then echo 1; elif true\nthen echo 2; else echo 3; fi"),
            (texts{"false", "true", "echo 2"}));
  EXPECT_EQ(measured("if false; then echo 1; fi; if false; then echo 2; else echo 3; fi"),
            (texts{"false", "false", "echo 3"}));
}

TEST_F(grub_scripts, read_tests_as_grub_does) {
  disk.files["(hd0,gpt2)/empty"] = "";
  const auto holds = [this](const std::string& test) {
    return measured("if [ " + test + " ]; then echo yes; fi").back() == "echo yes";
  };
  for (const auto* const test :
       {"a = a", "a != b", "a", "= 0", "-z \"\"", "-n a", "! -z a", "-e /vmlinuz", "-f /vmlinuz",
        "-s /vmlinuz", "-d /grub", "-e /grub", "-f /empty", "a = b -o a = a", "a -a b",
        "a = a -o a = b -a a = b"})
    EXPECT_TRUE(holds(test)) << test;
  for (const auto* const test : {"a = b", "\"\"", "-z a", "! a", "-e /none", "-f /grub",
                                 "-d /vmlinuz", "-s /empty", "-s /none", "a = a -a a = b"})
    EXPECT_FALSE(holds(test)) << test;
  // Opening a file to see its size measures it, whatever stands before.
  EXPECT_EQ(measured("[ a = b -a -s /vmlinuz ]"), (texts{"[ a = b -a -s /vmlinuz ]", "/vmlinuz"}));
}

TEST_F(grub_scripts, give_words_to_functions) {
  EXPECT_EQ(measured("function say {\n  echo \"$1\" $2\n  false\n}\nif say 'a b'; then true; fi"),
            (texts{"say a b", "echo a b", "false"}));
}

TEST_F(grub_scripts, start_the_default_entry) {
  const std::string menu = "menuentry A --id a {\nlinux /vmlinuz a\n}\n"
                           "submenu M --id m {\n"
                           "menuentry B --id b {\nlinux /vmlinuz b\n}\n"
                           "menuentry 'C > D' --class c {\nlinux /vmlinuz c\n}\n}\n";
  for (const auto& [path, kernel] : std::map<std::string, std::string>{{"", "a"},
                                                                       {"0", "a"},
                                                                       {"7", "a"},
                                                                       {"a", "a"},
                                                                       {"none", "a"},
                                                                       {"1", "b"},
                                                                       {"M", "b"},
                                                                       {"1>1", "c"},
                                                                       {"m>b", "b"},
                                                                       {"m>C >> D", "c"}})
    EXPECT_EQ(started("set default='" + path + "'\n" + menu), "/vmlinuz " + kernel) << path;
}

TEST_F(grub_scripts, show_only_exported_variables_to_menus) {
  EXPECT_EQ(started("a=1; b=2; export b\nsubmenu M {\nmenuentry B {\nlinux /vmlinuz \"$a\" $b "
                    "$chosen $1\n}\n}\n"),
            "/vmlinuz  2 M>B B");
}

TEST_F(grub_scripts, take_variables_from_the_environment_block) {
  disk.files["(hd0,gpt2)/grub/grubenv"] =
      std::string(environment) + "saved_entry=b\\\\c\n# no=1\nother=2\n####";
  EXPECT_EQ(measured("load_env\necho $saved_entry $no $other"),
            (texts{"load_env", "(hd0,gpt2)/grub/grubenv", "echo b\\c 2"}));
  EXPECT_EQ(measured("load_env other\necho $saved_entry $other").back(), "echo 2");
  EXPECT_EQ(measured("save_env other"), texts{"save_env other"});
  refuses("save_env a\nload_env\n", errc::unsupported, "line 2: reading");
  disk.files["(hd0,gpt2)/grub/grubenv"] = "a=1\n";
  refuses("load_env\n", errc::unsupported, "no environment block");
}

TEST_F(grub_scripts, leave_lines_that_are_comments_out_of_blocks) {
  const auto events = run("menuentry A {\n# none\n  # one\nlinux /vmlinuz\n}\n");
  ASSERT_TRUE(events) << events.failure().message;
  EXPECT_EQ((*events)[1].text, "grub_cmd: menuentry A {\n  # one\nlinux /vmlinuz\n}");
}

TEST_F(grub_scripts, quote_the_kernels_command_line) {
  EXPECT_EQ(started("menuentry A {\nlinux /vmlinuz 'a b' \"c'd\"\n}\n"), "/vmlinuz \"a b\" c\\'d");
}

TEST_F(grub_scripts, read_what_modules_languages_and_prefixes_need) {
  facts.modules = {{"gettext", {}}, {"bli", {"/x86_64-efi/bli.mod"}}};
  facts.lists = {"/x86_64-efi/fs.lst"};
  disk.files["(hd0,gpt2)/grub/x86_64-efi/bli.mod"] = "a module";
  disk.files["(hd0,gpt2)/new/x86_64-efi/fs.lst"] = "a list";
  disk.files["(hd0,gpt2)/grub/locale/de.mo"] = "translations";
  EXPECT_EQ(measured("insmod gettext\ninsmod bli\nset lang=de_DE\nset lang=\nset prefix=/new"),
            (texts{"insmod gettext", "insmod bli", "(hd0,gpt2)/grub/x86_64-efi/bli.mod",
                   "set lang=de_DE", "(hd0,gpt2)/grub/locale/de.mo", "set lang=", "set prefix=/new",
                   "/new/x86_64-efi/fs.lst"}));
  refuses("insmod lvm\n", errc::unsupported, "line 1: the module lvm");
}

TEST_F(grub_scripts, take_the_firmwares_answer_from_the_last_boot) {
  const std::string script = "fwsetup --is-supported\nif [ \"$?\" = 0 ]; then echo yes; fi";
  refuses(script, errc::unsupported, "fwsetup");
  facts.firmware_setup = "0";
  EXPECT_EQ(measured(script).back(), "echo yes");
  facts.firmware_setup = "1";
  EXPECT_EQ(measured(script).back(), "[ 1 = 0 ]");
}

TEST_F(grub_scripts, go_on_in_another_file) {
  disk.files["(hd0,gpt2)/other.cfg"] = entry;
  const auto events = run("search.fs_uuid 0f-1e root\nconfigfile ($root)/other.cfg\necho never\n");
  ASSERT_TRUE(events) << events.failure().message;
  EXPECT_EQ((*events)[1].text, "grub_cmd: search.fs_uuid 0f-1e root");
  EXPECT_EQ((*events)[2].text, "grub_cmd: configfile (hd0,gpt2)/other.cfg");
  EXPECT_EQ((*events)[3].text, "(hd0,gpt2)/other.cfg");
  EXPECT_EQ(events->back().text, "kernel_cmdline: /vmlinuz");
}

TEST_F(grub_scripts, stop_at_what_is_not_known) {
  const std::vector<std::pair<std::string, std::string>> scripts{
      {"\nfor i in 1 2; do true; done\n", "line 2: for"},
      {"while true; do true; done\n", "line 1: while"},
      {"true\n\nblscfg\n", "line 3: the command blscfg"},
      {"true | false\n", "line 1: |"},
      {"ls /*\n", "line 1: *"},
      {"echo $\"text\"\n", "line 1: $\""},
      {"echo $@\n", "line 1: $@"},
      {"echo 'a\nb\n", "line 3: a quote without an end"},
      {"menuentry A {\ntrue\n", "line 3: a block without an end"},
      {"if true; then true\n", "line 2: a condition without \"fi\""},
      {"if [ 1 -lt 2 ]; then true; fi\n", "line 1: the test -lt"},
      {"search --label --set=root x\n", "line 1: search with --label"},
      {"search --fs-uuid --set=root x\n", "line 1: the file system x"},
      {"echo $cmdpath\n", "line 1: $cmdpath"},
      {"true\n", "line 1: a menu without entries"},
      {"menuentry A {\ntrue\n}\n", "line 2: an entry that starts no kernel (A)"},
      {"submenu M {\ntrue\n\nhello\n}\n", "line 4: the command hello"},
  };
  for (const auto& [script, what] : scripts)
    refuses(script, errc::unsupported, "(hd0,gpt2)/grub/grub.cfg, " + what);
  refuses("menuentry A {\nlinux /none\n}\n", errc::not_found, "/none");
}

TEST_F(grub_scripts, end) {
  refuses("function f {\nf\n}\nf\n", errc::too_large, "in one another");
  disk.files["(hd0,gpt2)/self"] = "source /self\n";
  refuses("source /self\n", errc::too_large, "in one another");
  std::string many = "a=x\n";
  for (int i = 0; i < 40; ++i)
    many += "a=$a$a\n";
  refuses(many, errc::too_large, "bytes");
  std::string deep;
  for (int i = 0; i < 1000; ++i)
    deep += "if true; then ";
  refuses(deep, errc::too_large, "conditions");
  std::string long_script;
  for (unsigned i = 0; i <= grub_commands_max; ++i)
    long_script += "true\n";
  refuses(long_script, errc::too_large, "commands");
}

std::string times(std::size_t count, std::string_view text) {
  std::string out;
  for (std::size_t i = 0; i < count; ++i)
    out += text;
  return out;
}

TEST_F(grub_scripts, may_not_repeat_work_far_beyond_their_size) {
  const std::string why = "times their own size";
  const std::string comment = "#" + std::string(100'000, 'x') + "\n";
  disk.files["(hd0,gpt2)/large"] = comment;
  refuses(times(1000, "source /large\n"), errc::too_large, why);
  disk.files["(hd0,gpt2)/grub/grubenv"] = environment + comment;
  refuses(times(1000, "load_env\n"), errc::too_large, why);
  // Neither blanks nor empty variables are measured, so the limit of measured text misses them.
  refuses("a='" + std::string(100'000, ' ') + "'\n" + times(1000, "true $a\n"), errc::too_large,
          why);
  refuses("function f {\ntrue " + times(10'000, "$a") + "\n}\n" + times(1000, "f\n"),
          errc::too_large, why);
  refuses("root=" + std::string(2000, 'x') + "\ninitrd /a\n", errc::too_large, "a file name");
}

TEST_F(grub_scripts, may_be_large_and_may_run_a_small_file_often) {
  disk.files["(hd0,gpt2)/small"] = "#" + std::string(1000, 'x') + "\n";
  EXPECT_EQ(started(times(1000, "source /small\n") + entry), "/vmlinuz");
  EXPECT_EQ(started("submenu All {\nmenuentry Linux {\n#" + std::string(4'000'000, 'x') +
                    "\nlinux /vmlinuz\n}\n}\n"),
            "/vmlinuz");
}

} // namespace
} // namespace custos::bootloader
