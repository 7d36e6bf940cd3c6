//! The header's table of contents.

/// Lists the titles of the sections in their order. One such as "Lock: callbacks" is indented below its topic.
pub(crate) fn table<'a>(titles: impl Iterator<Item = &'a str>) -> String {
    let mut text = "CONTENTS\n\nSearch for a title to find its section.\n\n".to_owned();
    let mut previous_topic = None;
    for title in titles {
        let topic = title.split(": ").next();
        let indent = if topic == previous_topic { "    " } else { "  " };
        text += &format!("{indent}{title}\n");
        previous_topic = topic;
    }
    text
}
