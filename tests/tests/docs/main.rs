//! Uses the documentation as a new user does.

mod first_steps;
mod site;
