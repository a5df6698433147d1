using System.CommandLine;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using StatusCode = Quorate.Client.StatusCode;

namespace Quorate.Auth;

/// <summary><c>quorate user passwd|retire-password</c>.</summary>
internal static class PasswordCommands
{
    /// <summary>Creates <c>user passwd</c>.</summary>
    public static Verb Change()
    {
        Argument<string> user = User();
        var keep = new LifetimeOption(
            "--keep-old", "until-retired",
            "Keep the old password and its sessions valid for this long, such as 24h, or 'until-retired'.");
        var (endpoints, timeout, format) = (Common.Endpoints(), Common.Timeout(), Common.Format());
        var verb = new Verb(
            "passwd",
            "Change your own password, or as an administrator that of any user. The user's sessions end unless you "
            + "pass --keep-old, and its access keys stay valid. The command prompts for the password or reads it from "
            + "standard input.",
            "quorate user passwd alice --user alice", "quorate user passwd shop --keep-old 24h --user root")
        {
            user, keep, endpoints, timeout, format,
        };
        verb.SetAction(async (parsed, stop) =>
        {
            string name = parsed.GetValue(user)!;
            var request = new SetPasswordRequest { User = name, KeepOld = parsed.GetValue(keep) is not null };
            if (keep.Milliseconds(parsed) is { } time) { request.KeepOldMs = time; }
            request.CurrentPassword = OwnPassword(parsed, name);
            request.Password = PasswordInput.New(name);
            using RpcClient client = Common.Client(parsed, endpoints);
            AuthUserChangePasswordResponse response =
                await SetAsync(client, request, Common.TimeoutOf(parsed, timeout), stop);
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (Common.IsJson(parsed, format)) { KvOutput.Json(output, response); }
            else if (!request.KeepOld) { output.WriteLine("Password updated"); }
            else
            {
                string limit = request.HasKeepOldMs ? $"for {parsed.GetValue(keep)}, or " : "";
                output.WriteLine(
                    $"Password updated. The old one stays valid {limit}until 'quorate user retire-password {name}'.");
            }
        });
        return verb;
    }

    /// <summary>Creates <c>user retire-password</c>.</summary>
    public static Verb Retire()
    {
        Argument<string> user = User();
        return new Verb(
            "retire-password",
            "End the old password that 'user passwd --keep-old' has kept, and the sessions that were opened with it.",
            "quorate user retire-password shop --user root")
        {
            user,
        }.With(
            Rpcs.RetirePassword,
            parsed => new RetirePasswordRequest
            {
                User = parsed.GetValue(user)!,
                CurrentPassword = OwnPassword(parsed, parsed.GetValue(user)!),
            },
            (output, parsed, _) => output.WriteLine($"User {parsed.GetValue(user)} has only its newest password"));
    }

    // etcd and earlier releases have only the call for administrators.
    private static async Task<AuthUserChangePasswordResponse> SetAsync(
        RpcClient client, SetPasswordRequest request, TimeSpan timeout, CancellationToken stop)
    {
        try
        {
            return await VerbCalls.CallAsync(client, Rpcs.SetPassword, request, timeout, isWrite: true, stop);
        }
        catch (CliException e) when (e.InnerException is RpcFailure { Status: StatusCode.Unimplemented })
        {
            if (request.KeepOld)
            {
                throw new CliException(
                    ExitCode.Precondition, "--keep-old needs a newer server. Upgrade all members first.", e);
            }

            var plain = new AuthUserChangePasswordRequest { Name = request.User, Password = request.Password };
            return await VerbCalls.CallAsync(client, Rpcs.UserChangePassword, plain, timeout, isWrite: true, stop);
        }
    }

    private static string OwnPassword(ParseResult parsed, string name) =>
        parsed.CommandResult.Command.Options.OfType<EndpointsOption>().Single().User(parsed) is { } login
        && login.Name == name ? login.Password : "";

    private static Argument<string> User() => AuthVerb.Name("name", "The name of the user.");
}
