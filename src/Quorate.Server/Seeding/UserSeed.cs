using System.Text;
using Google.Protobuf;
using Quorate.Admin;
using Quorate.Client.Calls;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Common;
using Quorate.Doors.Seeding;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Settings;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Common;

namespace Quorate.Seeding;

/// <summary>Reads the cluster's roles and users from a seed file.</summary>
internal static class UserSeed
{
    public static void Read(SeedNode root, KeyspaceSeed seed)
    {
        seed.Each(root.List("roles"), entry => ReadRole(entry, seed));
        seed.Each(root.List("users"), entry => ReadUser(entry, seed));
    }

    private static string NameOf(SeedNode entry) =>
        entry.Name.Length > 0 && !entry.Name.Any(static c => c == ':' || char.IsControl(c))
            ? entry.Name
            : throw entry.Error("the name cannot be empty, or contain a colon or a control character");

    private static void ReadRole(SeedNode entry, KeyspaceSeed seed)
    {
        string name = NameOf(entry);
        SeedStep role = seed.Add(new(entry, "role", name)
        {
            Inspect = async link => SeedState.Of((await link.CallAsync(Rpcs.RoleList, new())).Roles.Contains(name)),
            Create = link => link.CallAsync(Rpcs.RoleAdd, new() { Name = name }),
        });
        seed.Each(entry.List("grants"), grant => seed.Add(Grant(grant, role)));
    }

    private static SeedStep Grant(SeedNode entry, SeedStep role)
    {
        (string? prefix, string? exact) = (entry["prefix"]?.Text, entry["exact"]?.Text);

        // A forgotten value must not widen the grant to the whole keyspace.
        if (entry.Fields.Count != (prefix is null && exact is null ? 2 : 3))
        {
            throw entry.Error("a grant can have either 'prefix' or 'exact', and that needs a value");
        }

        KeyspaceRight right = KeyspaceRights.Parse(entry["rights"]!.Text.Replace(" ", "", StringComparison.Ordinal));
        var grant = new KeyspaceGrant(entry["keyspace"]!.Text, right, exact ?? prefix ?? "")
        {
            IsExact = exact is not null,
        };
        if (grant.Problem is { } problem) { throw entry.Error(problem); }
        string scope = grant.IsExact ? $" (exact {exact})" : grant.Prefix.Length > 0 ? $" (prefix {prefix})" : "";
        return new(entry, "grant", $"on {grant.Keyspace}{scope} to {role.Name}")
        {
            Needs = [role],
            Settings = KeyspaceRights.NameOf(right),
            Inspect = async link => (await link.CallAsync(Rpcs.KeyspaceGrants, new() { Role = role.Name })).Grants
                .Where(one => (one.Keyspace, one.Prefix, one.Exact) == (grant.Keyspace, grant.Prefix, grant.IsExact))
                .Select(one => SeedState.Same.Compare("rights", one.Right + one.Rights, KeyspaceRights.NameOf(right)))
                .FirstOrDefault(SeedState.Missing),
            Create = SetAsync,
            Update = SetAsync,
        };

        Task SetAsync(SeedLink link) =>
            link.CallAsync(Rpcs.KeyspaceGrant, new() { Role = role.Name, Grant = ClusterAccessAdmin.MessageOf(grant) });
    }

    private static void ReadUser(SeedNode entry, KeyspaceSeed seed)
    {
        (string name, string password) = (NameOf(entry), SecretOf(entry["password"]!));
        if (Encoding.UTF8.GetByteCount(password) is 0 or > PasswordHash.MaxPasswordBytes)
        {
            throw entry["password"]!.Error($"a password has 1 to {PasswordHash.MaxPasswordBytes} bytes");
        }

        SeedStep user = seed.Add(new(entry, SeedBook.UserStep, name)
        {
            Inspect = async link => SeedState.Of((await link.CallAsync(Rpcs.UserList, new())).Users.Contains(name)),
            Create = link => link.CallAsync(Rpcs.UserAdd, new() { Name = name, Password = password }),
        });
        seed.Each(entry.List("roles"), role => seed.Add(new(role, "membership", $"of {name} in role {role.Text}")
        {
            Needs = role.Text == KvUser.Root ? [user] : [user, seed.Require("role", role)],
            Inspect = async link =>
                SeedState.Of((await link.CallAsync(Rpcs.UserGet, new() { Name = name })).Roles.Contains(role.Text)),
            Create = link => link.CallAsync(Rpcs.UserGrantRole, new() { User = name, Role = role.Text }),
        }));
        seed.Each(entry.List("accessKeys"), key => seed.Add(Key(key, user)));
    }

    private static SeedStep Key(SeedNode entry, SeedStep user)
    {
        const string Kind = KeyspaceRules.DefaultName;
        (string id, string secret) = (entry["id"]!.Text, SecretOf(entry["secret"]!));
        if (!KeyFormat.IsId(id) || !KeyFormat.IsSecret(secret)) { throw entry.Error(KeyFormat.Rules); }
        return new(entry, "access key", id)
        {
            After = user,
            Inspect = async link =>
            {
                KindCommandResponse list =
                    await link.CallAsync(Rpcs.KindCommand, new() { Kind = Kind, Command = KeyAdmin.List });
                return KeyInfo.Read(list.Payload.Span).Find(one => one.Id == id) is { } found
                    ? SeedState.Same.Compare("its user", ClusterUser.Shown(found.User), user.Name)
                    : SeedState.Missing;
            },
            Create = link => link.CallAsync(Rpcs.KindCommand, new()
            {
                Kind = Kind,
                Command = KeyAdmin.Create,
                User = user.Name,
                Key = id,
                Payload = ByteString.CopyFromUtf8(secret),
            }),
        };
    }

    private static string SecretOf(SeedNode value) => (value["env"], value["file"]) switch
    {
        _ when value.Text is ['$', '{', .., '}'] => throw value.Error("variables are not expanded; write {env: NAME}"),
        _ when value.IsScalar => value.Text,
        ({ } name, null) => Environment.GetEnvironmentVariable(name.Text)
            ?? throw name.Error($"the environment variable {name.Text} is not set"),
        (null, { } path) => ConfigText.Read(path.FullPath, out string problem) is { } text
            ? Encoding.UTF8.GetString(text).TrimEnd('\r', '\n')
            : throw path.Error(problem),
        _ => throw value.Error("a secret needs either 'env' or 'file'"),
    };
}
