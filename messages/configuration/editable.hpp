#pragma once
// Configuration documents as structs, for programs that read or edit what the nodes store. Pure.
//
// Nodes are upgraded first, so a document may have members and values that this release does not
// know. Reading therefore never fails and validates nothing. The nodes validate what is written.

#include "messages/config.hpp"

#include <boost/json/object.hpp>
#include <boost/json/value.hpp>
#include <string_view>
#include <utility>

namespace custos::cluster {

namespace codec {

/// The file that has members() of T instantiates this (tolerant_codec.hpp).
template <class T>
struct tolerant {
  static T read(const boost::json::object& from);
  static boost::json::object write(const T& x);
  /// Like write(), but includes the members that have their default values.
  static boost::json::object write_in_full(const T& x);
  /// Returns the default values that a canonical document leaves out.
  static const boost::json::object& omitted_defaults();
  static std::string_view name_of(const T& x, const void* member);
};

/// Applies the difference between `before` and `after`, both written in full, to `document`. A
/// member that has become the same as in `omitted` is erased, unless it holds unknown members.
void apply_difference(boost::json::object& document, const boost::json::object& before,
                      const boost::json::object& after, const boost::json::object& omitted);

} // namespace codec

/// Returns the struct of a document, without the object's name. Unknown members are ignored. A
/// member or an element that is missing or cannot be read has its default value.
template <class T>
T decode_object(const boost::json::object& document) {
  return codec::tolerant<T>::read(document);
}

/// Returns the document of a new object. To change a stored one, use editable.
template <class T>
boost::json::object encode_object(const T& object) {
  return codec::tolerant<T>::write(object);
}

/// A stored document that is edited through its struct. Members that the edit does not change keep
/// their bytes, including unknown ones at any depth.
template <class T>
class editable {
public:
  editable() = default;
  explicit editable(boost::json::object stored)
      : stored_(std::move(stored)), value_(decode_object<T>(stored_)) {}

  T& operator*() { return value_; }
  const T& operator*() const { return value_; }
  T* operator->() { return &value_; }
  const T* operator->() const { return &value_; }

  /// Returns the document as it was before the edit.
  [[nodiscard]] const boost::json::object& stored() const { return stored_; }

  /// Returns a member as set_verbatim() has set it, or else as it is stored. Null means absent.
  template <class Member>
  [[nodiscard]] boost::json::value verbatim(Member T::*member) const {
    const auto name = name_of(member);
    const auto* const found = (verbatim_.contains(name) ? verbatim_ : stored_).if_contains(name);
    return found == nullptr ? boost::json::value() : *found;
  }

  /// Sets a member to a value that only the nodes interpret, such as a sealed secret or a user's
  /// input. Null erases the member. The struct does not show the value. A document has the hosts
  /// and the patterns of a host group in one list, for which host_group::hosts stands here.
  template <class Member>
  void set_verbatim(Member T::*member, boost::json::value value) {
    verbatim_[name_of(member)] = std::move(value);
  }

  /// Returns the stored document with the edits.
  [[nodiscard]] boost::json::object document() const {
    using form = codec::tolerant<T>;
    auto out = stored_;
    codec::apply_difference(out, form::write_in_full(form::read(stored_)),
                            form::write_in_full(value_), form::omitted_defaults());
    for (const auto& member : verbatim_) {
      if (member.value().is_null())
        out.erase(member.key());
      else
        out[member.key()] = member.value();
    }
    return out;
  }

private:
  template <class Member>
  [[nodiscard]] std::string_view name_of(Member T::*member) const {
    return codec::tolerant<T>::name_of(value_, &(value_.*member));
  }

  boost::json::object stored_;
  boost::json::object verbatim_;
  T value_{};
};

} // namespace custos::cluster
