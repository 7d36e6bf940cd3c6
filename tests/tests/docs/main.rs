//! Uses the documentation as a new user does.

mod examples;
mod first_steps;
mod other_languages;
mod site;
