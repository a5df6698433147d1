using System.Collections.Immutable;
using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>ACL: users and their rights. They are state of the keyspace, the same on every member and after every restart.</summary>
internal static class AccessCommands
{
    private const int MostRules = 64 * 1024; // Bytes of a user's.

    public static readonly ImmutableArray<CommandSpec> Table =
    [
        new("acl", -2, "", "0,0,0", "-", "6.0", "slow"),
        new("acl|cat", -2, "lst", "0,0,0", "-", "6.0", "slow"),
        new("acl|deluser", -3, "alst", "0,0,0", "-", "6.0", "admin slow dangerous", Delete),
        new("acl|dryrun", -4, "alst", "0,0,0", "-", "7.0", "admin slow dangerous", Try),
        new("acl|genpass", -2, "lst", "0,0,0", "-", "6.0", "slow"),
        new("acl|getuser", 3, "alst", "0,0,0", "-", "6.0", "admin slow dangerous", Get),
        new("acl|help", 2, "lt", "0,0,0", "-", "6.0", "slow"),
        new("acl|list", 2, "alst", "0,0,0", "-", "6.0", "admin slow dangerous", static call => List(call, static user => $"user {user.Name} {user.Rules}")),
        new("acl|load", 2, "alst", "0,0,0", "-", "6.0", "admin slow dangerous"),
        new("acl|log", -2, "alst", "0,0,0", "-", "6.0", "admin slow dangerous"),
        new("acl|save", 2, "alst", "0,0,0", "-", "6.0", "admin slow dangerous"),
        new("acl|setuser", -3, "alst", "0,0,0", "-", "6.0", "admin slow dangerous", Set),
        new("acl|users", 2, "alst", "0,0,0", "-", "6.0", "admin slow dangerous", static call => List(call, static user => user.Name)),
        new("acl|whoami", 2, "lst", "0,0,0", "-", "6.0", "slow"),
    ];

    /// <summary>What CONFIG GET requirepass answers: the hash of the default user's password, in a form that CONFIG SET takes. The password itself is not known.</summary>
    public static string ReadPassword(Dataset data) => AccessBook.Find(data.Store, data.Head, AccessUser.Default)!.Passwords is [.., var hash] ? "#" + hash : "";

    /// <summary>CONFIG SET requirepass: the default user's only password from now on; empty: he needs none.</summary>
    public static void SetPassword(Dataset data, string password)
    {
        AccessUser user = AccessBook.FindToChange(data, AccessUser.Default);
        bool isHash = password.StartsWith('#') && AccessUser.IsHash(Encoding.Latin1.GetBytes(password[1..]));
        user.Apply("resetpass");
        user.Apply(password.Length == 0 ? "nopass" : isHash ? password : ">" + password);
        AccessBook.Keep(data, user);
    }

    private static void Set(Call call)
    {
        string name = Text(call, 2);
        if (AccessUser.IsParted(name))
        {
            call.Refuse("ERR Usernames can't contain spaces or null characters");
            return;
        }

        List<string> rules = AccessUser.Join(Enumerable.Range(3, call.Count - 3).Select(i => Text(call, i)), out string? unclosed);
        if (unclosed is not null)
        {
            Refuse(call, $"ERR Unmatched parenthesis in acl selector starting at '{unclosed}'.");
            return;
        }

        AccessUser user = AccessBook.FindToChange(call.Data, name);
        foreach (string rule in rules)
        {
            if ((CommandRights.ObjectionAt(call.Data.Level, rule) ?? user.Apply(rule)) is not { } error) { continue; }
            Refuse(call, $"ERR Error in ACL SETUSER modifier '{rule}': {error}");
            return;
        }

        if (user.Rules.Length > MostRules)
        {
            call.RefuseAtLimit("ERR the user has too many rules");
            return;
        }

        if (!user.CanBeRead)
        {
            call.Refuse("ERR these rules have words that cannot be kept: blanks or parentheses in a name or a pattern");
            return;
        }

        AccessBook.Keep(call.Data, user);
        call.Reply.Ok();
    }

    private static void Delete(Call call)
    {
        string[] names = [.. Enumerable.Range(2, call.Count - 2).Select(i => Text(call, i))];
        if (names.Contains(AccessUser.Default)) { call.Refuse("ERR The 'default' user cannot be removed"); }
        else { call.Reply.Integer(names.Count(name => AccessBook.Remove(call.Data, name))); }
    }

    private static void List(Call call, Func<AccessUser, string> show)
    {
        List<AccessUser> users = AccessBook.All(call.Data.Store, call.Data.Head);
        call.Reply.Array(users.Count);
        foreach (AccessUser user in users) { Bulk(call, show(user)); }
    }

    private static void Get(Call call)
    {
        if (AccessBook.Find(call.Data.Store, call.Data.Head, Text(call, 2)) is not { } user)
        {
            call.Reply.Null();
            return;
        }

        string[] flags = [.. user.Flags];
        call.Reply.Map(6);
        call.Reply.Bulk("flags"u8);
        call.Reply.Set(flags.Length);
        foreach (string flag in flags) { call.Reply.Bulk(flag); }
        call.Reply.Bulk("passwords"u8);
        call.Reply.Array(user.Passwords.Count);
        foreach (string hash in user.Passwords) { call.Reply.Bulk(hash); }
        WriteRights(call, user.Selectors[0]);
        call.Reply.Bulk("selectors"u8);
        call.Reply.Array(user.Selectors.Count - 1);
        foreach (AccessSelector selector in user.Selectors.Skip(1))
        {
            call.Reply.Map(3);
            WriteRights(call, selector);
        }
    }

    private static void WriteRights(Call call, AccessSelector selector)
    {
        call.Reply.Bulk("commands"u8);
        Bulk(call, selector.Commands);
        call.Reply.Bulk("keys"u8);
        Bulk(call, selector.Keys);
        call.Reply.Bulk("channels"u8);
        Bulk(call, selector.Channels);
    }

    private static void Try(Call call)
    {
        string name = Text(call, 2);
        Arguments words = call.Words.Clone();
        words.Skip(3);
        if (AccessBook.Find(call.Data.Store, call.Data.Head, name) is not { } user) { Refuse(call, $"ERR User '{name}' not found"); }
        else if (CommandTable.Resolve(words, call.Data.Level) is not { } spec)
        {
            Refuse(call, $"ERR Command '{Text(call, 3)}' not found");
        }
        else if (!spec.Takes(words.Count)) { call.Refuse(Errors.Arity(spec.Name)); }
        else if (user.Judge(spec, words, call.Data.Level) is { } denial) { Bulk(call, denial.Sentence); }
        else { call.Reply.Ok(); }
    }

    private static string Text(Call call, int index) => Encoding.Latin1.GetString(call[index]);

    private static void Bulk(Call call, string text) => call.Reply.Bulk(Encoding.Latin1.GetBytes(text));

    private static void Refuse(Call call, string error) => call.Reply.Error(Encoding.Latin1.GetBytes(error));
}
