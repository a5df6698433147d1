using System.CommandLine;
using Google.Protobuf;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Kv;

namespace Quorate.Auth;

/// <summary><c>quorate role create|list|get|delete|grant-permission|revoke-permission</c>.</summary>
internal static class RoleCommand
{
    /// <summary>Creates the verb.</summary>
    public static Command Create() => new Verb(
        "role", "Manage roles, which are sets of permissions on keys and keyspaces.",
        "quorate role create readers", "quorate role grant-permission readers read --prefix app/", "quorate role describe readers")
    {
        Add(), List(), Get(), Delete(), Grant(), Revoke(),
        KeyspaceGrantCommand.Grant(), KeyspaceGrantCommand.Revoke(), KeyspaceGrantCommand.List(),
    };

    private static Verb Add()
    {
        Argument<string> role = Role();
        return new Verb(
            "create", "Create a role with no permissions. Exit code 3 if it already exists.",
            "quorate role create readers")
        {
            role,
        }.With(
            Rpcs.RoleAdd,
            parsed => new AuthRoleAddRequest { Name = parsed.GetValue(role)! },
            (output, parsed, _) => output.WriteLine($"Role {parsed.GetValue(role)} created"));
    }

    private static Verb List() => new Verb("list", "List all roles.", "quorate role list").With(
        Rpcs.RoleList, static _ => new AuthRoleListRequest(), static (output, _, list) =>
        {
            foreach (string name in list.Roles) { output.WriteLine(name); }
        });

    private static Verb Get()
    {
        Argument<string> role = Role();
        return new Verb("describe", "Show a role's permissions.", "quorate role describe readers", "quorate role describe readers --format json") { role }.With(
            Rpcs.RoleGet,
            parsed => new AuthRoleGetRequest { Role = parsed.GetValue(role)! },
            (output, parsed, answer) =>
            {
                output.WriteLine($"Role {parsed.GetValue(role)}");
                Write(output, "KV Read:", answer.Perm.Where(static p => p.PermType != Permission.Types.Type.Write));
                Write(output, "KV Write:", answer.Perm.Where(static p => p.PermType != Permission.Types.Type.Read));
            });
    }

    private static Verb Delete()
    {
        Argument<string> role = Role();
        return new Verb(
            "delete", "Delete a role and revoke it from all users. Exit code 3 if it does not exist.",
            "quorate role delete readers")
        {
            role,
        }.With(
            Rpcs.RoleDelete,
            parsed => new AuthRoleDeleteRequest { Role = parsed.GetValue(role)! },
            (output, parsed, _) => output.WriteLine($"Role {parsed.GetValue(role)} deleted"));
    }

    private static Verb Grant()
    {
        (Argument<string> role, Keys keys) = (Role(), new Keys());
        var type = new Argument<string>("read|write|readwrite") { Description = "The access to grant." };
        type.AcceptOnlyFromAmong("read", "write", "readwrite");
        var verb = new Verb(
            "grant-permission", "Grant a role read or write access to a key or a range of keys.",
            "quorate role grant-permission readers read --prefix app/", "quorate role grant-permission readers readwrite greeting")
        {
            role, type,
        };
        keys.AddTo(verb);
        return verb.With(
            Rpcs.RoleGrantPermission,
            parsed =>
            {
                (ByteString key, ByteString end) = keys.Of(parsed);
                Permission.Types.Type permitted = Enum.Parse<Permission.Types.Type>(parsed.GetValue(type)!, ignoreCase: true);
                return new AuthRoleGrantPermissionRequest
                {
                    Name = parsed.GetValue(role)!,
                    Perm = new Permission { PermType = permitted, Key = key, RangeEnd = end },
                };
            },
            (output, parsed, _) => output.WriteLine($"Role {parsed.GetValue(role)} updated"));
    }

    private static Verb Revoke()
    {
        (Argument<string> role, Keys keys) = (Role(), new Keys());
        var verb = new Verb(
            "revoke-permission",
            "Revoke a permission from a role. Give the same key or range as when it was granted. Exit code 3 if the "
            + "role has no such permission.",
            "quorate role revoke-permission readers --prefix app/")
        {
            role,
        };
        keys.AddTo(verb);
        return verb.With(
            Rpcs.RoleRevokePermission,
            parsed =>
            {
                (ByteString key, ByteString end) = keys.Of(parsed);
                return new AuthRoleRevokePermissionRequest { Role = parsed.GetValue(role)!, Key = key, RangeEnd = end };
            },
            (output, parsed, _) =>
            {
                (ByteString key, ByteString end) = keys.Of(parsed);
                output.WriteLine($"Permission of {Text(key, end)} is revoked from role {parsed.GetValue(role)}");
            });
    }

    private static void Write(TextWriter output, string title, IEnumerable<Permission> permissions)
    {
        output.WriteLine(title);
        foreach (Permission permission in permissions) { output.WriteLine("\t" + Text(permission.Key, permission.RangeEnd)); }
    }

    private static string Text(ByteString key, ByteString end)
    {
        string first = key.ToStringUtf8();
        if (end.IsEmpty) { return first; }
        if (end.Length == 1 && end[0] == 0) { return $"[{first}, <open ended>"; }
        string prefix = EtcdRange.Prefix(key).End == end ? $" (prefix {first})" : "";
        return $"[{first}, {end.ToStringUtf8()}){prefix}";
    }

    private static Argument<string> Role() => AuthVerb.Name("name", "The name of the role.");

    // A key or a range, as all verbs take it.
    private sealed class Keys
    {
        private readonly Argument<string> _key = new("key") { Description = "The key, or the start of a range." };
        private readonly Argument<string?> _end = new("end")
        {
            Description = "The end of the range (exclusive).",
            Arity = ArgumentArity.ZeroOrOne,
        };

        private readonly Option<bool> _prefix = new("--prefix")
        {
            Description = "Select all keys that start with <key>.",
        };

        private readonly Option<bool> _fromKey = new("--from-key")
        {
            Description = "Select all keys greater than or equal to <key>.",
        };

        public void AddTo(Command verb)
        {
            verb.Add(_key);
            verb.Add(_end);
            verb.Add(_prefix);
            verb.Add(_fromKey);
        }

        public (ByteString Key, ByteString End) Of(ParseResult parsed) =>
            KeysCommand.Range(parsed.GetValue(_key)!, parsed.GetValue(_end), parsed.GetValue(_prefix), parsed.GetValue(_fromKey));
    }
}
