//! Authentication: the user `root`, and a user whose permissions are limited to a prefix.

use std::time::Duration;

use etcd_client::{Client, Permission};

use super::{Server, ServerOptions};

/// A kind of auth token.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Token {
    /// A random token that only the issuing member knows. Each use extends its lifetime.
    Simple,
    /// A signed token that every member accepts until it expires.
    Jwt,
}

/// The users of a server with authentication: `root`, and a user with all permissions below a prefix and none
/// elsewhere.
#[derive(Debug, Clone)]
pub struct Auth {
    /// The kind of token.
    pub token: Token,
    /// The lifetime of a token, in whole seconds.
    pub token_ttl: Duration,
    /// The user's name: `worker`.
    pub user: String,
    /// The user's password.
    pub password: String,
    /// The password of `root`.
    pub root_password: String,
    /// The prefix for which the user has permissions: `/go-core/`.
    pub prefix: String,
}

impl Auth {
    /// Uses simple tokens with this lifetime.
    pub fn simple(token_ttl: Duration) -> Auth {
        Auth::new(Token::Simple, token_ttl)
    }

    /// Uses JWTs with this lifetime.
    pub fn jwt(token_ttl: Duration) -> Auth {
        Auth::new(Token::Jwt, token_ttl)
    }

    /// Sets the prefix for which the user has permissions, instead of `/go-core/`.
    pub fn prefix(mut self, prefix: &str) -> Auth {
        self.prefix = prefix.to_owned();
        self
    }

    fn new(token: Token, token_ttl: Duration) -> Auth {
        Auth {
            token,
            token_ttl,
            user: "worker".into(),
            password: "worker's secret".into(),
            root_password: "root's secret".into(),
            prefix: "/go-core/".into(),
        }
    }

    /// The flags for etcd. `secret_file` contains the key that signs JWTs.
    pub(super) fn flags(&self, secret_file: &str) -> Vec<String> {
        let seconds = self.token_ttl.as_secs().max(1);
        // The lowest bcrypt cost, so that the tests do not spend time on hashing.
        let cost = "--bcrypt-cost=4".to_owned();
        match self.token {
            Token::Simple => vec![cost, "--auth-token=simple".into(), format!("--auth-token-ttl={seconds}")],
            Token::Jwt => {
                vec![cost, format!("--auth-token=jwt,sign-method=HS256,priv-key={secret_file},ttl={seconds}s")]
            }
        }
    }

    /// Creates users and roles, then turns authentication on.
    ///
    /// # Errors
    /// Those of the server.
    pub async fn enable(&self, client: &Client) -> Result<(), etcd_client::Error> {
        let mut auth = client.auth_client();
        auth.user_add("root", self.root_password.as_str(), None).await?;
        auth.user_grant_role("root", "root").await?;
        auth.role_add(self.user.as_str()).await?;
        let permission = Permission::read_write(self.prefix.as_str()).with_prefix();
        auth.role_grant_permission(self.user.as_str(), permission).await?;
        auth.user_add(self.user.as_str(), self.password.as_str(), None).await?;
        auth.user_grant_role(self.user.as_str(), self.user.as_str()).await?;
        auth.auth_enable().await?;
        Ok(())
    }
}

impl Server {
    /// Starts a server whose user has only the permissions that are needed to connect. [`Server::grant_permission`]
    /// adds others.
    ///
    /// # Panics
    /// If it does not start.
    pub async fn with_restricted_user() -> Server {
        let auth = Auth::simple(Duration::from_secs(300)).prefix("/go-core/.gocore/");
        Server::start(ServerOptions::new().auth(auth)).await
    }

    /// Gives the server another key for JWTs, which it uses after its next restart.
    ///
    /// # Panics
    /// If the key cannot be written.
    pub fn rotate_jwt_key(&self) {
        std::fs::write(self.dir.path().join("jwt.secret"), "the next key").expect("the token key's file");
    }

    /// Grants a permission to the user. It replaces an earlier one for the same range of keys.
    ///
    /// # Panics
    /// If authentication is off, or the server does not answer.
    pub async fn grant_permission(&self, permission: Permission) {
        let role = self.auth().expect("authentication is on").user.as_str();
        self.client()
            .await
            .auth_client()
            .role_grant_permission(role, permission)
            .await
            .expect("the permission is granted");
    }
}
