using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Quorate.Replication;

namespace Quorate.Doors.Dashboard;

/// <summary>Who looks.</summary>
/// <param name="User">The user, or empty where there are none.</param>
/// <param name="From">The address.</param>
public sealed record DashboardSession(string User, string From)
{
    /// <summary>He may do what is allowed here at all, and see what others have asked for. Default: true; where there are users, those with the role root.</summary>
    public bool IsRoot { get; init; } = true;

    /// <summary>The rights of a user of the cluster; null for a session of the admin token.</summary>
    internal UserRights? Rights { get; init; }

    /// <summary>That user's name and password.</summary>
    internal DashboardLogin? Login { get; init; }

    /// <summary>True if the user has rights in a keyspace, which then authorizes each of the user's requests.</summary>
    internal bool HasGrant(string? keyspace) => keyspace is not null && Rights?.HasGrant(keyspace) == true;

    /// <summary>True if the session may learn that a keyspace exists. The holder of the admin token may.</summary>
    internal bool Sees(string keyspace) => Rights?.Sees(keyspace) != false;
}

/// <summary>A name and a password, for a keyspace with users of its own. Not a record: it must not print itself.</summary>
public sealed class DashboardLogin(string name, string password)
{
    /// <summary>Whose.</summary>
    public string Name => name;

    /// <summary>In the clear.</summary>
    public string Password => password;
}

/// <summary>A call of the pages.</summary>
/// <param name="Session">Who calls.</param>
/// <param name="Query">What stands behind the question mark.</param>
/// <param name="Body">Of a POST, an object; else undefined.</param>
/// <param name="Stop">The caller has gone.</param>
public sealed record DashboardRequest(DashboardSession Session, IQueryCollection Query, JsonElement Body, CancellationToken Stop)
{
    /// <summary>What the page has sent for the keyspace that it asks for; null: nothing.</summary>
    public DashboardLogin? Login { get; init; }

    /// <summary>The bytes of an upload, which the route streams; null if the request has only its JSON.</summary>
    public Stream? Content { get; init; }

    /// <summary>The request with the session's own login, if it has no other and the user has rights there.</summary>
    internal DashboardRequest For(string keyspace) =>
        Login is null && Session.HasGrant(keyspace) ? this with { Login = Session.Login } : this;
}

/// <summary>What a page is told.</summary>
/// <param name="Status">Of HTTP.</param>
/// <param name="ContentType">Of the body.</param>
/// <param name="Body">UTF-8 if it is text.</param>
/// <param name="FileName">The browser is to keep it as a file of this name; null: the page reads it.</param>
public sealed record DashboardAnswer(int Status, string ContentType, ReadOnlyMemory<byte> Body, string? FileName = null)
{
    /// <summary>The text for a failed login. It is the same for every kind, so it shows no keyspace's kind.</summary>
    public const string WrongPassword = "The user name or password is wrong.";

    /// <summary>What an action has come to, for the log; null: it says nothing.</summary>
    public string? Outcome { get; init; }

    /// <summary>What was given to <see cref="Failed"/>; null for any other answer.</summary>
    internal RequestOutcome? Failure { get; private init; }

    /// <summary>What was asked for.</summary>
    public static DashboardAnswer Json(JsonNode value) => new(StatusCodes.Status200OK, "application/json", DashboardJson.Bytes(value));

    /// <summary>A sentence says what is wrong and what to do; nothing has happened.</summary>
    public static DashboardAnswer Refuse(int status, string sentence) => Json(new JsonObject { ["error"] = sentence }) with { Status = status, Outcome = sentence };

    /// <summary>An action was done: a sentence says what.</summary>
    public static DashboardAnswer Done(string sentence) => Json(new JsonObject { ["done"] = sentence }) with { Outcome = sentence };

    /// <summary>The keyspace asks for a user of its own; the page has a form.</summary>
    internal static DashboardAnswer AskForLogin(string keyspace, string? reason = null) => Json(new JsonObject
    {
        ["error"] = reason ?? $"The keyspace {keyspace} requires a user name and password.",
        ["login"] = "keyspace",
        ["keyspace"] = keyspace,
    }) with
    { Status = StatusCodes.Status403Forbidden, Outcome = reason ?? "no user" };

    /// <summary>The node could not read the keys. The route of the page of keys adds the text.</summary>
    internal static DashboardAnswer Failed(RequestOutcome outcome) =>
        new(StatusCodes.Status503ServiceUnavailable, "", default) { Failure = outcome };
}

/// <summary>One call that the pages can make, below <c>/api/</c>.</summary>
/// <param name="Path">Without <c>/api/</c>.</param>
/// <param name="Serve">Answers it. Any thread.</param>
public sealed record DashboardRoute(string Path, Func<DashboardRequest, ValueTask<DashboardAnswer>> Serve)
{
    /// <summary>It changes something: a POST, from our own pages only, where <c>DashboardOptions.OnlyShows</c> does not forbid it. Else a GET.</summary>
    public bool IsAction { get; init; }

    /// <summary>A POST that changes nothing: what it asks for may be too long for an address. It is allowed to whoever is logged in.</summary>
    public bool OnlyAsks { get; init; }

    /// <summary>True for an action that checks the rights of every user who has logged in by itself.</summary>
    public bool IsForEveryUser { get; init; }
}
