using System.CommandLine;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Doors.AccessKeys;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Common;

namespace Quorate.Cli;

/// <summary><c>quorate user key create|list|expire|delete</c>, and its other spellings.</summary>
internal static class AccessKeyCommands
{
    private const string Never = "never";

    /// <summary>Creates <c>user key</c>.</summary>
    public static Command Create() => Create(
        "user", KeyspaceRules.DefaultName,
        "Manage the access keys with which S3, DynamoDB, SQS and SNS clients sign requests. A key has the permissions "
        + "of its user. For a key of a keyspace's own user, add --keyspace.");

    /// <summary>Creates a released spelling of <c>user key --keyspace KIND</c>, which the help does not list.</summary>
    /// <param name="parent">The command that it belongs to.</param>
    /// <param name="kind">The kind of the keyspace.</param>
    public static Command CreateAlias(string parent, string kind)
    {
        Command command = Create(parent, kind, $"The same as 'quorate user key' with --keyspace {kind}.");
        command.Hidden = true;
        return command;
    }

    private static Verb Create(string parent, string kind, string description) =>
        new("key", description, $"quorate {parent} key create alice", $"quorate {parent} key list")
        {
            CreateKey(parent, kind), List(parent, kind), Expire(parent, kind), Delete(parent, kind),
        };

    private static Verb CreateKey(string parent, string kind)
    {
        var user = new Argument<string?>("user")
        {
            Description = "The owner of the key. Default: the user that runs the command.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var id = new Option<string?>("--id")
        {
            Description = "Import a key with this access key ID. The secret comes from a prompt or standard input.",
            HelpName = "id",
        };
        var lifetime = new LifetimeOption(
            "--expires-in", Never, "Let the key expire after this time, such as 90d. Default: never.");
        var verb = new Verb(
            "create",
            "Create an access key and print its secret, which is shown only once. The key of a user of the cluster "
            + "works for all AWS APIs. Exit code 3 if the user does not exist or the ID is in use.",
            $"quorate {parent} key create alice", $"quorate {parent} key create alice --id backup-agent --user root")
        {
            user, id, lifetime,
        };
        var calls = new KindCalls(verb, kind);
        verb.SetAction(async (parsed, stop) =>
        {
            long? expiresIn = lifetime.Milliseconds(parsed);
            string? imported = parsed.GetValue(id);
            string secret = imported is null ? KeyFormat.NewSecret() : PasswordInput.New(imported, "secret");
            var request = new KindCommandRequest
            {
                Command = expiresIn is null ? KeyAdmin.Create : KeyAdmin.CreateExpiring,
                User = parsed.GetValue(user) ?? "",
                Key = imported ?? KeyFormat.NewId(),
                Payload = ByteString.CopyFromUtf8(secret),
            };
            if (expiresIn is { } time) { request.ExpiresInMs = time; }
            KeyInfo key = KeyInfo.Read((await calls.CallAsync(parsed, request, isWrite: true, stop)).Span)[0];
            JsonObject json = Json(key);
            if (imported is null) { json["secretAccessKey"] = secret; }
            parsed.InvocationConfiguration.Output.WriteLine(
                calls.IsJson(parsed) ? json.ToJsonString()
                : imported is null ? $"AWS_ACCESS_KEY_ID={key.Id}\nAWS_SECRET_ACCESS_KEY={secret}"
                : $"Access key {key.Id} imported");
            if (ClusterUser.IsQualified(key.User) && !key.IsOfCluster)
            {
                parsed.InvocationConfiguration.Error.WriteLine(
                    "Note: This key works only in this keyspace. For one that works in all, run 'quorate user key "
                    + "create' as its user or as root.");
            }
        });
        return verb;
    }

    private static Verb List(string parent, string kind)
    {
        var verb = new Verb(
            "list", "List access keys without their secrets. Administrators see all keys, and other users their own.",
            $"quorate {parent} key list", $"quorate {parent} key list --user root --format json");
        var calls = new KindCalls(verb, kind);
        verb.SetAction(async (parsed, stop) =>
        {
            var request = new KindCommandRequest { Command = KeyAdmin.List };
            KindCommandResponse first = await calls.SendAsync(parsed, request, isWrite: false, keyspace: null, stop);
            List<JsonObject> keys = KeyInfo.Read(first.Payload.Span).ConvertAll(static key => Json(key));
            ExitCode code = ExitCode.Ok;
            foreach (string keyspace in first.MoreKeys)
            {
                try
                {
                    KindCommandResponse own = await calls.SendAsync(parsed, request, isWrite: false, keyspace, stop);
                    keys.AddRange(KeyInfo.Read(own.Payload.Span).Where(static key => !key.IsOfCluster)
                        .Select(key => Json(key, keyspace)));
                }
                catch (CliException e)
                {
                    // A keyspace may admit only its own users, whose keys are not the caller's concern.
                    if (e.InnerException is not RpcFailure { IsDenied: true }) { code = e.Code; }
                    parsed.InvocationConfiguration.Error.WriteLine(
                        TerminalText.Clean($"Warning: The list lacks the keys of keyspace {keyspace}: {e.Message}"));
                }
            }

            TextWriter output = parsed.InvocationConfiguration.Output;
            if (calls.IsJson(parsed))
            {
                output.WriteLine(new JsonObject { ["keys"] = new JsonArray([.. keys]) }.ToJsonString());
            }
            else
            {
                string[] titles = ["ID", "USER", "SCOPE", "CREATED", "STATUS", "EXPIRES", "KEYSPACES"];
                Table.Write(output, [titles, .. keys.Select(Row)]);
            }

            return (int)code;
        });
        return verb;
    }

    private static Verb Expire(string parent, string kind)
    {
        var id = new Argument<string>("id") { Description = "The access key ID." };
        var lifetime = new LifetimeOption("--in", Never, "The time from now on, such as 24h, or 'never'.")
        {
            Required = true,
        };
        var verb = new Verb(
            "expire",
            "Set when an access key and its presigned URLs stop working. To rotate a key, create a new one and let the "
            + "old one expire. Exit code 3 if it does not exist.",
            $"quorate {parent} key expire backup-agent --in 24h")
        {
            id, lifetime,
        };
        var calls = new KindCalls(verb, kind);
        verb.SetAction(async (parsed, stop) =>
        {
            var request = new KindCommandRequest { Command = KeyAdmin.Expire, Key = parsed.GetValue(id) };
            if (lifetime.Milliseconds(parsed) is { } time) { request.ExpiresInMs = time; }
            KeyInfo key = KeyInfo.Read((await calls.CallAsync(parsed, request, isWrite: true, stop)).Span)[0];
            parsed.InvocationConfiguration.Output.WriteLine(
                calls.IsJson(parsed) ? Json(key).ToJsonString()
                : key.Expires is { } end ? $"Access key {key.Id} expires at {Date(end)}"
                : $"Access key {key.Id} never expires");
        });
        return verb;
    }

    private static Verb Delete(string parent, string kind)
    {
        var id = new Argument<string>("id") { Description = "The access key ID." };
        var verb = new Verb(
            "delete",
            "Delete an access key. Everything that was signed with it stops working. Exit code 3 if it does not exist.",
            $"quorate {parent} key delete backup-agent", $"quorate {parent} key delete backup-agent --user root")
        {
            id,
        };
        var calls = new KindCalls(verb, kind);
        verb.SetAction(async (parsed, stop) =>
        {
            var request = new KindCommandRequest { Command = KeyAdmin.Delete, Key = parsed.GetValue(id) };
            KeyInfo key = KeyInfo.Read((await calls.CallAsync(parsed, request, isWrite: true, stop)).Span)[0];
            parsed.InvocationConfiguration.Output.WriteLine(
                calls.IsJson(parsed) ? Json(key).ToJsonString() : $"Access key {key.Id} deleted");
        });
        return verb;
    }

    private static string[] Row(JsonObject key) =>
        [.. key.Select(static field => TerminalText.Clean(field.Value?.GetValue<string>() ?? Never))];

    private static JsonObject Json(KeyInfo key, string keyspace = "this") => new()
    {
        ["accessKeyId"] = key.Id,
        ["user"] = ClusterUser.Shown(key.User),
        ["scope"] = ClusterUser.IsQualified(key.User) ? "cluster" : "keyspace",
        ["created"] = Date(key.Created),
        ["status"] = key.IsValid ? "active" : key.HasExpired ? "expired" : "inactive",
        ["expires"] = key.Expires is { } end ? Date(end) : null,
        ["keyspaces"] = key.IsOfCluster ? "all" : keyspace,
    };

    private static string Date(long time) => $"{DateTimeOffset.FromUnixTimeMilliseconds(time):s}Z";
}
