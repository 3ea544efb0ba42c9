#pragma once
// Objects of one kind by name, shared between snapshots: copying an index copies pointers to its
// shards, changing it copies the one shard concerned, and an object is never copied. As a value;
// readers of distinct copies need no lock.

#include <array>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace custos {

/// With one shard the objects are in the order of their names; with more, by shard, then name.
template <class T, std::size_t Shards = 1>
class object_index {
  using shard = std::map<std::string, std::shared_ptr<const T>, std::less<>>;
  /// Shards are shared in groups, so that a copy of the index touches few reference counts.
  static constexpr std::size_t group_size = Shards % 32 == 0 ? 32 : Shards;
  using group = std::array<std::shared_ptr<const shard>, group_size>;
  using shard_array = std::array<std::shared_ptr<const group>, Shards / group_size>;

  static const shard& shard_at(const shard_array& all, std::size_t s) {
    return *(*all[s / group_size])[s % group_size];
  }

public:
  /// What an iterator shows: valid as long as the index is.
  struct entry {
    const std::string& first;
    const T& second;
  };

  class const_iterator {
  public:
    using iterator_category = std::input_iterator_tag;
    using value_type = entry;
    using difference_type = std::ptrdiff_t;
    using pointer = const entry*;
    using reference = entry;

    struct arrow {
      entry shown;
      const entry* operator->() const { return &shown; }
    };

    const_iterator() = default;
    entry operator*() const { return {at_->first, *at_->second}; }
    arrow operator->() const { return {**this}; }
    const_iterator& operator++() {
      ++at_;
      skip_empty();
      return *this;
    }
    const_iterator operator++(int) {
      auto before = *this;
      ++*this;
      return before;
    }
    /// The object itself, to hold beyond the index.
    [[nodiscard]] const std::shared_ptr<const T>& shared() const { return at_->second; }
    friend bool operator==(const const_iterator& a, const const_iterator& b) {
      return a.shard_ == b.shard_ && (a.shard_ == Shards || a.at_ == b.at_);
    }

  private:
    friend class object_index;
    const_iterator(const shard_array* all, std::size_t shard) : all_(all), shard_(shard) {
      if (shard_ < Shards)
        at_ = shard_at(*all_, shard_).begin();
      skip_empty();
    }
    void skip_empty() {
      while (shard_ < Shards && at_ == shard_at(*all_, shard_).end())
        if (++shard_ < Shards)
          at_ = shard_at(*all_, shard_).begin();
    }

    const shard_array* all_ = nullptr;
    std::size_t shard_ = Shards;
    typename shard::const_iterator at_{};
  };

  object_index() {
    static const auto none = [] {
      group all;
      all.fill(std::make_shared<const shard>());
      return std::make_shared<const group>(all);
    }();
    shards_.fill(none);
  }

  [[nodiscard]] const_iterator begin() const { return {&shards_, 0}; }
  [[nodiscard]] const_iterator end() const { return {&shards_, Shards}; }
  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }

  [[nodiscard]] const_iterator find(std::string_view name) const {
    const auto s = shard_of(name);
    const auto found = shard_at(shards_, s).find(name);
    if (found == shard_at(shards_, s).end())
      return end();
    const_iterator out;
    out.all_ = &shards_;
    out.shard_ = s;
    out.at_ = found;
    return out;
  }
  [[nodiscard]] bool contains(std::string_view name) const { return find(name) != end(); }
  [[nodiscard]] std::size_t count(std::string_view name) const { return contains(name) ? 1 : 0; }
  /// The object is there.
  [[nodiscard]] const T& at(std::string_view name) const { return *find(name).shared(); }
  [[nodiscard]] T& at(const std::string& name) { return (*this)[name]; }

  void set(const std::string& name, std::shared_ptr<const T> object) {
    auto& mine = writable(shard_of(name));
    const auto [at, added] = mine.insert_or_assign(name, std::move(object));
    static_cast<void>(at);
    size_ += added ? 1U : 0U;
  }
  std::size_t erase(std::string_view name) {
    auto& mine = writable(shard_of(name));
    const auto found = mine.find(name);
    if (found == mine.end())
      return 0;
    mine.erase(found);
    --size_;
    return 1;
  }
  void clear() { *this = object_index(); }
  /// A copy of the other, or the other way round, and neither was changed since: all objects are
  /// the same. Cheap; false says nothing.
  [[nodiscard]] bool same_as(const object_index& other) const { return shards_ == other.shards_; }
  /// An object to change in place, made if it is not there: for whoever builds a snapshot by hand.
  T& operator[](const std::string& name) {
    auto& slot = writable(shard_of(name))[name];
    size_ += slot ? 0U : 1U;
    if (!slot || !is_sole(slot))
      slot = slot ? std::make_shared<const T>(*slot) : std::make_shared<const T>();
    return const_cast<T&>(*slot); // NOLINT(cppcoreguidelines-pro-type-const-cast)
  }

private:
  static std::size_t shard_of(std::string_view name) {
    if constexpr (Shards == 1)
      return 0;
    else
      return std::hash<std::string_view>{}(name) % Shards;
  }
  /// Nobody else has it, and whoever had it has done with reading it. Nobody else can begin to:
  /// only a copy of this index would, and an index is changed by one thread at a time.
  template <class Shared>
  static bool is_sole(const Shared& one) {
    if (one.use_count() > 1)
      return false;
    // Looking at the count orders nothing. Giving up a copy does: behind all that gave up theirs.
    Shared(one).reset();
    return true;
  }
  /// Returns the part after making a private copy of it, if it is shared.
  template <class Part>
  static Part& unshared(std::shared_ptr<const Part>& part) {
    if (!is_sole(part))
      part = std::make_shared<Part>(*part);
    return const_cast<Part&>(*part); // NOLINT(cppcoreguidelines-pro-type-const-cast)
  }
  shard& writable(std::size_t s) {
    return unshared(unshared(shards_[s / group_size])[s % group_size]);
  }

  shard_array shards_;
  std::size_t size_ = 0;
};

} // namespace custos
