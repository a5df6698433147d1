using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Dashboard;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Rpc;
using Quorate.StateMachines.Common;

namespace Quorate.Admin.Dashboard.Users;

/// <summary>Translates the requests of the Users page into the RPCs that the command line calls.</summary>
/// <param name="client">Has logged in to the keyspace.</param>
/// <param name="fields">The page's request.</param>
/// <param name="sender">The name with which the client has logged in, if any.</param>
internal sealed class UserCalls(AdminClient client, JsonElement fields, string? sender)
{
    private const int MaxUsers = 100; // Each one takes a call for its roles.

    private string User => Required("user");

    private string UserOrSender =>
        RequestBody.Text(fields, "current") is null ? User : RequestBody.Text(fields, "user") ?? sender ?? User;

    public async Task<DashboardAnswer> ListAsync()
    {
        AuthUserListResponse all = await client
            .AuthAsync("UserList", new AuthUserListRequest(), AuthUserListResponse.Parser).ConfigureAwait(false);
        AuthRoleListResponse roles = await client
            .AuthAsync("RoleList", new AuthRoleListRequest(), AuthRoleListResponse.Parser).ConfigureAwait(false);
        AuthStatusResponse status = await client
            .AuthAsync("AuthStatus", new AuthStatusRequest(), AuthStatusResponse.Parser).ConfigureAwait(false);
        string find = RequestBody.Text(fields, "find") ?? "";
        string[] names = [.. all.Users.Where(name => name.Contains(find, StringComparison.OrdinalIgnoreCase))];
        JsonObject?[] users = await Task.WhenAll(names.Take(MaxUsers).Select(DescribeAsync)).ConfigureAwait(false);
        return DashboardAnswer.Json(new JsonObject
        {
            ["enabled"] = status.Enabled,
            ["users"] = new JsonArray([.. users.OfType<JsonObject>()]),
            ["matching"] = names.Length,
            ["roles"] = Strings(roles.Roles.Union([KvUser.Root])), // It can be granted although nobody created it.
        });
    }

    public Task<DashboardAnswer> CreateAsync() => User.Contains(':', StringComparison.Ordinal)
        ? throw Invalid("A user name cannot contain a colon, because a login is written as NAME:PASSWORD.")
        : ChangeAsync(
            "UserAdd", new AuthUserAddRequest { Name = User, Password = Required("password") },
            $"Created the user {User}.");

    public async Task<DashboardAnswer> SetPasswordAsync()
    {
        var request = new SetPasswordRequest
        {
            User = UserOrSender,
            Password = Required("password"),
            CurrentPassword = RequestBody.Text(fields, "current") ?? "",
            KeepOld = RequestBody.Text(fields, "keepOld") == "until-retired",
        };
        if (!request.KeepOld && Lifetime("keepOld") is { } time) { request.KeepOldMs = time; }

        // The call may be forwarded to a member of an earlier release, which has only this one.
        bool isPlain = request is { KeepOld: false, HasKeepOldMs: false, CurrentPassword: "" };
        await client.CallAsync(
            isPlain ? "/etcdserverpb.Auth/UserChangePassword" : "/accesspb.Access/SetPassword",
            isPlain ? new AuthUserChangePasswordRequest { Name = request.User, Password = request.Password } : request,
            AuthUserChangePasswordResponse.Parser).ConfigureAwait(false);
        return DashboardAnswer.Done($"Changed the password of {request.User}.");
    }

    public async Task<DashboardAnswer> RetirePasswordAsync()
    {
        string current = RequestBody.Text(fields, "current") ?? "";
        var request = new RetirePasswordRequest { User = UserOrSender, CurrentPassword = current };
        await client.CallAsync("/accesspb.Access/RetirePassword", request, AuthUserChangePasswordResponse.Parser)
            .ConfigureAwait(false);
        return DashboardAnswer.Done($"{request.User} has only the newest password.");
    }

    public Task<DashboardAnswer> GrantRoleAsync() => ChangeAsync(
        "UserGrantRole", new AuthUserGrantRoleRequest { User = User, Role = Required("role") },
        $"Granted the role {Required("role")} to {User}.");

    public Task<DashboardAnswer> RevokeRoleAsync() => ChangeAsync(
        "UserRevokeRole", new AuthUserRevokeRoleRequest { Name = User, Role = Required("role") },
        $"Revoked the role {Required("role")} from {User}.");

    public Task<DashboardAnswer> DeleteAsync() =>
        ChangeAsync("UserDelete", new AuthUserDeleteRequest { Name = User }, $"Deleted the user {User}.");

    public async Task<DashboardAnswer> ListKeysAsync()
    {
        List<KeyInfo> keys = await KeysAsync(new() { Command = KeyAdmin.List }).ConfigureAwait(false);
        return DashboardAnswer.Json(new JsonObject { ["keys"] = new JsonArray([.. keys.Select(Describe)]) });
    }

    // Only the response has the secret. The outcome goes to the log.
    public async Task<DashboardAnswer> CreateKeyAsync()
    {
        string secret = KeyFormat.NewSecret();
        List<KeyInfo> keys = await KeysAsync(new()
        {
            Command = Lifetime("expiresIn") is null ? KeyAdmin.Create : KeyAdmin.CreateExpiring,
            User = RequestBody.Text(fields, "user") ?? "",
            Key = KeyFormat.NewId(),
            Payload = ByteString.CopyFromUtf8(secret),
        }).ConfigureAwait(false);
        JsonObject key = Describe(keys[0]);
        key["secret"] = secret;
        return DashboardAnswer.Json(key) with { Outcome = $"Created the access key {keys[0].Id}." };
    }

    public async Task<DashboardAnswer> ExpireKeyAsync()
    {
        await KeysAsync(new() { Command = KeyAdmin.Expire, Key = Required("id") }).ConfigureAwait(false);
        return DashboardAnswer.Done($"Changed the expiry of the access key {Required("id")}.");
    }

    public async Task<DashboardAnswer> DeleteKeyAsync()
    {
        await KeysAsync(new() { Command = KeyAdmin.Delete, Key = Required("id") }).ConfigureAwait(false);
        return DashboardAnswer.Done($"Deleted the access key {Required("id")}.");
    }

    private static RefusedException Invalid(string sentence) => new(new(GrpcStatus.InvalidArgument, sentence));

    private static JsonArray Strings(IEnumerable<string> texts) =>
        new([.. texts.Select(static text => JsonValue.Create(text))]);

    private static JsonObject Describe(KeyInfo key) => new()
    {
        ["id"] = key.Id,
        ["user"] = ClusterUser.Shown(key.User),
        ["isOfCluster"] = ClusterUser.IsQualified(key.User),
        ["created"] = key.Created,
        ["isActive"] = key.IsValid,
        ["expires"] = key.Expires,
        ["hasExpired"] = key.HasExpired,
        ["worksEverywhere"] = key.IsOfCluster,
    };

    // The page sends seconds. The result is in milliseconds, or null for an absent or empty field.
    private long? Lifetime(string name) =>
        fields.ValueKind != JsonValueKind.Object || !fields.TryGetProperty(name, out JsonElement field)
            || field.ToString() is not { Length: > 0 } text ? null
        : uint.TryParse(text, CultureInfo.InvariantCulture, out uint seconds) ? seconds * 1000L
        : throw Invalid($"'{name}' must be a number of seconds.");

    private string Required(string name) =>
        RequestBody.Text(fields, name) is { Length: > 0 } text ? text : throw Invalid($"'{name}' must not be empty.");

    // Returns null for a user who has just been deleted.
    private async Task<JsonObject?> DescribeAsync(string name)
    {
        try
        {
            AuthUserGetResponse user = await client.AuthAsync(
                "UserGet", new AuthUserGetRequest { Name = name }, AuthUserGetResponse.Parser).ConfigureAwait(false);
            return new() { ["name"] = name, ["roles"] = Strings(user.Roles) };
        }
        catch (RefusedException e) when (e.Error == RpcErrors.UserNotFound)
        {
            return null;
        }
    }

    // The responses of all changes have the same one field.
    private async Task<DashboardAnswer> ChangeAsync(string method, IMessage request, string done)
    {
        await client.AuthAsync(method, request, AuthUserAddResponse.Parser).ConfigureAwait(false);
        return DashboardAnswer.Done(done);
    }

    private async Task<List<KeyInfo>> KeysAsync(KindCommandRequest request)
    {
        request.Kind = Required("kind");
        if (Lifetime("expiresIn") is { } time) { request.ExpiresInMs = time; }
        KindCommandResponse response = await client
            .CallAsync("/keyspacepb.Keyspaces/Command", request, KindCommandResponse.Parser).ConfigureAwait(false);
        return KeyInfo.Read(response.Payload.Span);
    }
}
