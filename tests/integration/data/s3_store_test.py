"""The store of backups in S3: against MinIO, through a faulty proxy, and against replies that MinIO does not give."""
import base64
import contextlib
import hashlib
import json
import os
import pathlib
import shutil
import ssl
import tempfile
import unittest

from buckets import ACCESS_KEY, BUCKET, SECRET_KEY, Endpoint, FaultyProxy, Minio, error_reply, need_minio, reply
from cluster import ENVIRONMENT, GYRED, free_ports, run

S3_CONTRACT = os.path.join(os.path.dirname(GYRED), "tests", "integration", "s3_contract")


class StoreTest(unittest.TestCase):
    def call(self, server, place, *steps, fails=(), **variables):
        """The lines that the steps print. With `fails`, they must end in an error that holds all of those words."""
        environment = {**ENVIRONMENT, **server.environment, **variables}
        result = run([S3_CONTRACT, "s3://" + place, *steps], environment=environment, seconds=120)
        self.assertEqual(result.code, 1 if fails else 0, result)
        for word in fails:
            self.assertIn(word, result.stderr)
        for key in filter(None, (ACCESS_KEY, SECRET_KEY, environment["AWS_SESSION_TOKEN"])):
            self.assertNotIn(key, result.stderr)
        return result.stdout.decode().splitlines()


class AgainstMinio(StoreTest):
    @classmethod
    def setUpClass(cls):
        # On a disk, syncing and removing a thousand objects would take half of the test's time.
        memory = "/dev/shm" if os.path.isdir("/dev/shm") and shutil.disk_usage("/dev/shm").free > 1 << 30 else None
        cls.minio = cls.enterClassContext(Minio(region="eu-west-1", folder=memory))

    def test_the_contract_holds_below_any_prefix(self):
        for prefix in ("plain", "a b/größe+1/", "%20&=?#*~@:"):
            self.call(self.minio, f"backups/{prefix}", "contract", "create=x")
            self.assertEqual(self.minio.s3.get_object(Bucket=BUCKET, Key=prefix.rstrip("/") + "/x")["Body"].read(), b"x")

    def test_the_contract_holds_in_a_whole_bucket_with_object_lock(self):
        self.minio.s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
        self.minio.s3.put_object_lock_configuration(Bucket="locked", ObjectLockConfiguration={
            "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 1}}})
        self.call(self.minio, "locked", "contract", "contract")

    def test_the_contract_holds_under_faults(self):
        with FaultyProxy(self.minio, seed=1, rate=0.25) as proxy:
            self.assertEqual(len(self.call(proxy, "backups/faults", "contract", "fill=80", "list=")), 80)
        self.assertEqual(set(proxy.faults), set(proxy.KINDS))

    def test_the_contract_holds_with_the_bucket_in_the_host_name(self):
        # libcurl takes every name below localhost for loopback, and asks no name server.
        self.call(self.minio, "backups/virtual", "contract", "create=x", S3_ADDRESSING_STYLE="virtual",
                  AWS_ENDPOINT_URL=f"http://s3.localhost:{self.minio.port}")
        self.assertEqual(self.call(self.minio, "backups/virtual", "list="), ["x"])

    def test_the_contract_holds_without_conditional_writes(self):
        with FaultyProxy(self.minio, seed=1, rate=0) as proxy:
            usual, refusals = proxy.answer, [error_reply(400, "NotImplemented"), reply(501)]
            proxy.answer = lambda request: refusals.pop() if request.headers["If-None-Match"] else usual(request)
            for left in (1, 0):
                self.call(proxy, "backups/unconditional", "contract", S3_STALL_SECONDS="60")
                self.assertEqual(len(refusals), left)

    def test_objects_get_their_storage_class_and_encryption(self):
        for sse, variables in (("AES256", {"S3_SSE": "AES256"}), ("aws:kms", {"S3_SSE_KMS_KEY_ID": "dummy"})):
            self.call(self.minio, "backups/" + sse, "contract", "create=x", S3_STORAGE_CLASS="REDUCED_REDUNDANCY", **variables)
            head = self.minio.s3.head_object(Bucket=BUCKET, Key=sse + "/x")
            self.assertEqual((head["StorageClass"], head["ServerSideEncryption"]), ("REDUCED_REDUNDANCY", sse))
        self.call(self.minio, "backups/class", "create=x", S3_STORAGE_CLASS="CHEAP", fails=("correct S3_STORAGE_CLASS",))

    def test_a_lifecycle_rule_is_seen(self):
        self.minio.s3.create_bucket(Bucket="ruled")
        self.assertEqual(self.call(self.minio, "ruled/p", "create=a", "create=b", "days="), ["inf", "inf"])
        self.minio.s3.put_object(Bucket="ruled", Key="p/b-empty")  # a range of it has no header, so only the rules tell
        self.minio.s3.put_bucket_lifecycle_configuration(Bucket="ruled", LifecycleConfiguration={
            "Rules": [{"Status": "Enabled", "Filter": {"Prefix": "p/b"}, "Expiration": {"Days": 30}}]})
        self.assertEqual(self.call(self.minio, "ruled/p", "days="), ["inf", "30", "30"])

    def test_a_listing_has_all_pages(self):
        names = sorted(map(str, range(1050)))
        self.assertEqual(self.call(self.minio, "backups/many +", "fill=1050", "list="), names)
        with FaultyProxy(self.minio, seed=3, rate=0.5) as proxy:
            self.assertEqual(self.call(proxy, "backups/many +", "list=", S3_STALL_SECONDS="5"), names)
        self.assertTrue(proxy.faults)

    def test_names_of_others_are_listed_and_their_folders_are_not(self):
        names = ["\x01", "<a&b>", "a b+c%41", "ü"]
        for name in ["", "folder/", *names]:
            self.minio.s3.put_object(Bucket=BUCKET, Key="others/" + name)
        self.assertEqual(self.call(self.minio, "backups/others", "list="), names)

    def test_connections_are_used_again(self):
        with FaultyProxy(self.minio, seed=1, rate=0) as proxy:
            self.call(proxy, "backups/kept", "fill=50", S3_STALL_SECONDS="60")
        self.assertLessEqual(proxy.connections, 16)
        self.assertEqual(proxy.bytes_put, 10 + 40 * 2)

    def test_a_wrong_region_is_corrected(self):
        for step in ("create=x", "read=x", "list="):
            self.call(self.minio, "backups/region", step, AWS_REGION="us-west-2", AWS_MAX_ATTEMPTS="1")

    def test_wrong_and_missing_keys(self):
        for variable in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"):
            self.call(self.minio, "backups", "list=", fails=("PERMISSION_DENIED", "refuses the keys"), **{variable: "mistyped"})
        self.call(self.minio, "backups", fails=("PERMISSION_DENIED", "no keys"), AWS_ACCESS_KEY_ID="", AWS_SECRET_ACCESS_KEY="")

    def test_a_missing_bucket_is_no_missing_object(self):
        for step in ("read=x", "create=x", "remove=x", "list="):
            self.call(self.minio, "absent", step, fails=("FAILED_PRECONDITION", "s3://absent/", "no such bucket"))

    def test_temporary_keys_that_only_read(self):
        policy = {"Version": "2012-10-17",
                  "Statement": [{"Effect": "Allow", "Action": ["s3:GetObject", "s3:ListBucket"], "Resource": "arn:aws:s3:::*"}]}
        with contextlib.closing(self.minio.client("sts")) as sts:
            got = sts.assume_role(RoleArn="arn:minio:iam:::role/reader", RoleSessionName="test", Policy=json.dumps(policy))["Credentials"]
        keys = {"AWS_ACCESS_KEY_ID": got["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": got["SecretAccessKey"],
                "AWS_SESSION_TOKEN": got["SessionToken"]}
        self.call(self.minio, "backups/reader", "create=abc")
        self.assertEqual(self.call(self.minio, "backups/reader", "list=", "read=abc", **keys), ["abc", "bc"])
        for step in ("create=x", "remove=abc"):
            self.call(self.minio, "backups/reader", step, fails=("PERMISSION_DENIED", "s3:PutObject"), **keys)

    def test_an_endpoint_that_never_answered_is_soon_given_up(self):
        endpoint = f"http://127.0.0.1:{free_ports(1)[0]}"
        self.call(self.minio, "backups", "list=", fails=("UNAVAILABLE", endpoint + " in 5 attempts"), AWS_ENDPOINT_URL=endpoint)

    def test_keys_in_an_endpoint_are_not_shown(self):
        for endpoint in (f"http://{ACCESS_KEY}:x@127.0.0.1:{self.minio.port}", f"http://127.0.0.1:{ACCESS_KEY}"):
            self.call(self.minio, "backups", "list=", fails=("endpoint is malformed",), AWS_ENDPOINT_URL=endpoint)


class AgainstScripts(StoreTest):
    def play(self, replies, *steps, **more):
        """The steps must ask for exactly these replies, after each of which the connection is closed."""
        left = list(replies)

        def answer(request):
            request.close_connection = True
            self.last_headers = request.headers
            return left.pop(0)

        with Endpoint(answer) as endpoint:
            lines = self.call(endpoint, "backups", *steps, **more)
        self.assertEqual(left, [])
        return lines

    def test_a_write_carries_its_hashes(self):
        self.play([reply(200)], "create=abc")
        self.assertEqual(self.last_headers.get_all("x-amz-content-sha256"), [hashlib.sha256(b"abc").hexdigest()])
        self.assertEqual(base64.b64decode(self.last_headers["Content-MD5"]), hashlib.md5(b"abc").digest())

    def test_a_create_survives_a_lost_reply_a_conflict_and_a_removal(self):
        self.play([b"", reply(412), reply(200, b"abc")], "create=abc")
        self.play([error_reply(409, "ConditionalRequestConflict"), reply(412), error_reply(404, "NoSuchKey"), reply(200)], "create=abc")

    def test_errors_with_the_status_200_or_400_are_repeated(self):
        errors = [error_reply(200, "InternalError"), error_reply(400, "ThrottlingException")]
        for step, lines in (("create=abc", []), ("remove=abc", []), ("read=abc", ["bc"])):
            self.assertEqual(self.play([*errors, reply(200, b"abc")], step), lines)
        self.play([reply(200, b"<!DOCTYPE html><html>Sign in</html>"), reply(200)], "create=abc")

    def test_a_write_never_goes_without_the_encryption_that_was_asked_for(self):
        self.play([reply(501), error_reply(404, "NoSuchKey"), reply(501)], "create=x", S3_SSE="AES256",
                  fails=("FAILED_PRECONDITION", "server-side encryption"))
        self.assertEqual(self.last_headers["x-amz-server-side-encryption"], "AES256")

    def test_a_service_that_wants_the_bucket_in_the_host_name_gets_it(self):
        def answer(request):
            return reply(200) if request.headers["Host"].startswith("backups.") else error_reply(403, "SecondLevelDomainForbidden")

        with Endpoint(answer) as endpoint:
            endpoint.environment["AWS_ENDPOINT_URL"] = f"http://localhost:{endpoint.server_port}"
            self.call(endpoint, "backups", "create=x", fails=("set S3_ADDRESSING_STYLE=virtual",))
            self.call(endpoint, "backups", "create=x", S3_ADDRESSING_STYLE="virtual")

    def test_a_credential_process_runs_again_only_when_its_keys_are_refused(self):
        config = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "config")
        keys = json.dumps({"Version": 1, "AccessKeyId": ACCESS_KEY, "SecretAccessKey": SECRET_KEY, "SessionToken": "run-%s"})
        config.write_text(f"[default]\ncredential_process = echo >>{config}.runs;\n  printf '{keys}' $(wc -l <{config}.runs)")
        self.play([reply(200), error_reply(400, "ExpiredToken"), reply(200), reply(200)], "create=a", "create=b", "create=c",
                  AWS_ACCESS_KEY_ID="", AWS_SECRET_ACCESS_KEY="", AWS_CONFIG_FILE=str(config))
        self.assertEqual(self.last_headers["x-amz-security-token"], "run-2")

    def test_a_denial_names_the_role_that_was_ignored(self):
        self.play([reply(403)], "list=", AWS_ROLE_ARN="dummy", fails=("PERMISSION_DENIED", "ignores AWS_ROLE_ARN"))

    def test_a_part_is_never_taken_for_the_whole(self):
        whole = reply(200, b"abc")
        short = reply(206, b"b", [("Content-Range", "bytes 1-1/3")])
        self.assertEqual(self.play([b"HTTP/1.1 200 OK\r\n", whole[:-1], short, whole], "read=x"), ["bc"])

    def test_a_listing_that_does_not_advance_ends(self):
        page = b"<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken></ListBucketResult>"
        self.play([reply(200, page)] * 2, "list=", fails=("does not end",))

    def test_the_time_is_that_of_the_service(self):
        dated = reply(200, headers=[("Date", "Sun, 09 Sep 2001 01:46:40 GMT")])
        self.assertEqual(self.play([dated], "now"), ["1000000000"])
        self.play([reply(200)], "now", fails=("FAILED_PRECONDITION", "Date header"))

    def test_a_name_cannot_lead_out_of_its_folder(self):
        self.play([], "remove=a/../b", fails=("FAILED_PRECONDITION", "'..'"))

    def test_attempts_are_limited(self):
        self.play([error_reply(503, "SlowDown", ACCESS_KEY)] * 2, "read=x", fails=("UNAVAILABLE", "2 attempts"), AWS_MAX_ATTEMPTS="2")
        self.play([error_reply(507, "XMinioStorageFull")], "create=x", fails=("RESOURCE_EXHAUSTED", "s3://backups/x"))
        self.play([error_reply(400, "ExpiredToken")], "read=x", fails=("PERMISSION_DENIED", "expired"))

    def test_an_expired_token_is_read_again_until_it_is_renewed(self):
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "credentials")
        profile = f"[default]\naws_access_key_id={ACCESS_KEY}\naws_secret_access_key={SECRET_KEY}\naws_session_token="
        file.write_text(profile + "old")
        tokens = []

        def answer(request):
            tokens.append(request.headers["x-amz-security-token"])
            if len(tokens) == 3:
                file.write_text(profile + "new")
            return error_reply(400, "ExpiredToken") if len(tokens) in (2, 3) else reply(200)

        with Endpoint(answer) as endpoint:
            self.call(endpoint, "backups", "create=a", "create=b",
                      AWS_ACCESS_KEY_ID="", AWS_SECRET_ACCESS_KEY="", AWS_SHARED_CREDENTIALS_FILE=str(file))
        self.assertEqual(tokens, ["old", "old", "old", "new"])

    def test_a_private_authority_must_be_named(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        certificate, key = os.path.join(folder, "certificate"), os.path.join(folder, "key")
        run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=test", "-addext", "subjectAltName=IP:127.0.0.1",
             "-out", certificate, "-keyout", key])
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        endpoint = Endpoint(lambda _: reply(200))
        endpoint.socket = context.wrap_socket(endpoint.socket, server_side=True)
        endpoint.environment["AWS_ENDPOINT_URL"] = f"https://127.0.0.1:{endpoint.server_port}"
        with endpoint:
            self.call(endpoint, "backups", "create=x", fails=("FAILED_PRECONDITION", "AWS_CA_BUNDLE"))
            self.call(endpoint, "backups", "create=x", AWS_CA_BUNDLE=certificate)


if __name__ == "__main__":
    need_minio()
    unittest.main()
